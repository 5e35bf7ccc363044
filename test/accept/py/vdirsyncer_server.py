"""Tells vdirsyncer's own tests where Grange is. It is copied among their servers."""

import os

import pytest


class ServerMixin:
    @pytest.fixture
    def get_storage_args(self, slow_create_collection, aio_connector):
        async def arguments(collection="test"):
            login = dict(
                url=os.environ["DAV_URL"], username="ada", password=os.environ["DAV_PASSWORD"], connector=aio_connector)
            return await slow_create_collection(self.storage_class, login, collection) if collection else login

        return arguments
