package caldav

import (
	"strings"
	"testing"

	"grange/internal/calendar"
)

func TestDevicesKeepTheirPathsOfOldServers(t *testing.T) {
	w := newWorld(t)
	for i, paths := range [][3]string{
		{"/SOGo/dav/ada@example.org/", "/SOGo/dav/ada@example.org/Calendar/", "/SOGo/dav/ada@example.org/Contacts/"},
		{
			"/remote.php/dav/principals/users/Ada/", "/remote.php/dav/calendars/Ada/",
			"/remote.php/dav/addressbooks/users/Ada/",
		},
		{
			"/nextcloud/remote.php/caldav/principals/ada/", "/nextcloud/remote.php/caldav/calendars/ada/",
			"/nextcloud/remote.php/caldav/addressbooks/ada/",
		},
		{"/ada/", "/ada/", "/ada/"},
		{"/radicale/ada/", "/radicale/ada/", "/radicale/ada/"},
	} {
		w.variables["ME"], w.variables["CALS"], w.variables["BOOKS"] = paths[0], paths[1], paths[2]
		w.variables["N"] = string(rune('a' + i))
		w.run(`stranger PROPFIND ${CALS}personal/
			=> 401
			stranger PROPFIND ${CALS}nothing/
			=> 401
			ada PROPFIND $ME
			Depth: 0
			<propfind $NS><prop><current-user-principal/><C:calendar-home-set/><CR:addressbook-home-set/></prop></propfind>
			=> 207
			+ principal><D:href>$ME<.*calendar-home-set><D:href>$CALS<.*addressbook-home-set><D:href>$BOOKS<
			ada PROPFIND $CALS
			=> 207
			+ <D:href>${CALS}personal/<
			- <D:href>/dav/
			ada PROPFIND $BOOKS
			=> 207
			+ <D:href>${BOOKS}contacts/<
			ada PUT ${CALS}personal/$N.ics
			$BEGIN|UID:$N|DTSTART:20900601T090000Z|SUMMARY:Choir|$END
			=> 201
			ada GET $CAL/$N.ics
			=> 200
			ada REPORT ${CALS}personal/
			<C:calendar-multiget $NS><prop><C:calendar-data/></prop><href>${CALS}personal/$N.ics</href></C:calendar-multiget>
			=> 207
			+ SUMMARY:Choir
			ada REPORT ${CALS}personal/
			<sync-collection $NS><sync-token/><prop><getetag/></prop></sync-collection>
			=> 207
			+ <D:href>${CALS}personal/$N.ics<
			ada PUT ${BOOKS}contacts/$N.vcf
			BEGIN:VCARD|VERSION:3.0|UID:$N|FN:Zoe|END:VCARD
			=> 201
			ada MKCOL ${BOOKS}book-$N/
			<mkcol $NS><set><prop><resourcetype><collection/><CR:addressbook/></resourcetype></prop></set></mkcol>
			=> 201
			ada PROPFIND /dav/addressbooks/ada/book-$N/
			=> 207
			bob PROPFIND ${CALS}personal/
			=> 404
			bob PROPFIND $CALS
			=> 404
			bob PUT ${CALS}personal/x.ics
			$BEGIN|UID:x|DTSTART:20900601T090000Z|$END
			=> 404
			bob MKCALENDAR ${CALS}his/
			=> 404`)
	}
	w.Must(w.Calendar("ada").Share(t.Context(), "bob", calendar.Read))
	w.run(`bob PROPFIND /SOGo/dav/bob/Calendar/
		=> 207
		+ <D:href>/SOGo/dav/bob/Calendar/ada_personal/<
		bob GET /SOGo/dav/bob/Calendar/ada_personal/a.ics
		=> 200
		bob GET /remote.php/dav/calendars/bob/personal_shared_by_ada/a.ics
		=> 200
		bob GET /ada/personal/a.ics
		=> 200
		bob DELETE /SOGo/dav/ada/Calendar/personal/a.ics
		=> 403`)
}

func TestAPhoneStoresAndFetchesAContactWithALargePhoto(t *testing.T) {
	w := newWorld(t)
	w.variables["PHOTO"] = strings.Repeat("QUJD", 300_000)
	w.run(`ada PUT $BOOK/1.vcf
		BEGIN:VCARD|VERSION:3.0|UID:1|FN:Zoe|PHOTO;ENCODING=b:${PHOTO}LAST|END:VCARD
		=> 201
		ada PROPFIND $BOOK/
		<propfind $NS><prop><getcontentlength/><CR:max-resource-size/></prop></propfind>
		=> 207
		+ (?s)size>10485760<.*length>1200073<
		ada REPORT $BOOK/
		<sync-collection $NS><sync-token/><prop><CR:address-data/></prop></sync-collection>
		=> 207
		+ QUJDLAST
		ada POST $BOOK/
		BEGIN:VCARD|VERSION:3.0|FN:Cut off
		=> 200
		+ (?s)"refused": 1.*"entry": "Cut off",\s+"reason": "Left out: it is damaged`)
}
