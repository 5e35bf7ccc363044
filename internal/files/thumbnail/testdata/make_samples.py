"""Writes the sample pictures: red, green, blue and white quarters. Needs Pillow and pillow-heif."""
import pillow_heif
from PIL import Image

pillow_heif.register_heif_opener()
picture = Image.new("RGB", (64, 48), "white")
for color, corner in [("red", (0, 0)), ("lime", (32, 0)), ("blue", (0, 24))]:
    picture.paste(Image.new("RGB", (32, 24), color), corner)
exif = Image.Exif()
exif.get_ifd(0x8769)[0x9003] = "2021:07:14 18:30:05"
exif.get_ifd(0x8825)[1] = "N"  # a GPS tag
picture.save("progressive.jpg", progressive=True, exif=exif.tobytes())
picture.convert("CMYK").save("cmyk.jpg")
picture.save("picture.png", exif=exif.tobytes())
picture.save("picture.gif")
picture.save("lossy.webp", exif=exif.tobytes())
picture.save("lossless.webp", lossless=True)
picture.quantize(4).save("picture.bmp")
picture.save("picture.tiff", compression="tiff_lzw")
picture.save("picture.heic", exif=exif.tobytes())

# As a phone held upright writes it: in tiles, turned by a property, and with a thumbnail.
exif[0x0112] = 6
sideways = picture.resize((1200, 1600), Image.NEAREST).transpose(Image.ROTATE_90)
photograph = pillow_heif.from_pillow(sideways)
photograph.info["thumbnails"] = [320]
photograph.save("photograph.heic", exif=exif.tobytes(), tile_size=512)
