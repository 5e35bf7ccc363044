package catalog

import (
	"fmt"

	"grange/internal/cluster/catalog/catalogpb"
)

// Record is a record of a backup. One field is set.
type Record struct {
	Account  *Account
	User     *User
	Bucket   *Bucket // its documents follow
	Document *Document
	Key      *AccessKey
	Setting  *Setting
}

// Document is a configuration document of a bucket.
type Document struct {
	Name    string
	Content []byte
}

// exportedTables are the tables of a backup, in the order in which their records can be imported; the others follow
// from them, or are of this cluster's machines.
var exportedTables = []byte{tableAccounts, tableUsers, tableBuckets, tableKeys, tableSettings}

// EachRecord calls f for all records that a backup keeps, each in its stored form: the byte of its table, and the
// value. Documents come behind their bucket; they and settings have a name. Secrets are in the clear, since another
// cluster has other keys: the backup is encrypted as a whole.
func (v View) EachRecord(f func(table byte, name string, value []byte) error) error {
	for _, table := range exportedTables {
		err := v.walk(v.key(table), "", "", func(name string, value []byte) (bool, error) {
			if table != tableSettings {
				name = "" // the value has it
			}
			value, err := v.unsealed(table, name, value)
			if err != nil {
				return false, err
			}
			if err := f(table, name, value); err != nil || table != tableBuckets {
				return true, err
			}
			var b catalogpb.Bucket
			if err := decode(value, &b); err != nil {
				return false, err
			}
			return true, v.walk(v.key(tableDocuments, number(b.GetId())), "", "", func(name string, value []byte) (bool, error) {
				return true, f(tableDocuments, name, value)
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// unsealed is a record with its secret in the clear.
func (v View) unsealed(table byte, name string, value []byte) ([]byte, error) {
	switch table {
	case tableKeys:
		var m catalogpb.AccessKey
		if err := decode(value, &m); err != nil {
			return nil, err
		}
		secret, err := v.open(m.GetSecret(), keyPlace(m.GetId()))
		m.Secret = secret
		return encode(&m), err
	case tableSettings:
		if !IsSecretSetting(name) {
			return value, nil
		}
		var m catalogpb.Setting
		if err := decode(value, &m); err != nil {
			return nil, err
		}
		secret, err := v.open(string(m.GetValue()), settingPlace(name))
		m.Value = []byte(secret)
		return encode(&m), err
	default:
		return value, nil
	}
}

// DecodeRecord reads what EachRecord gave.
func DecodeRecord(table byte, name string, value []byte) (r Record, err error) {
	switch table {
	case tableAccounts:
		var m catalogpb.Account
		if err := decode(value, &m); err != nil {
			return r, err
		}
		a, err := fromAccount(&m)
		return Record{Account: &a}, err
	case tableUsers:
		var m catalogpb.User
		if err := decode(value, &m); err != nil {
			return r, err
		}
		u, err := fromUser(&m)
		return Record{User: &u}, err
	case tableKeys:
		var m catalogpb.AccessKey
		if err := decode(value, &m); err != nil {
			return r, err
		}
		k, err := fromAccessKey(&m)
		return Record{Key: &k}, err
	case tableBuckets:
		var m catalogpb.Bucket
		if err := decode(value, &m); err != nil {
			return r, err
		}
		b, err := fromBucket(&m)
		return Record{Bucket: &b}, err
	case tableDocuments:
		var m catalogpb.Document
		if err := decode(value, &m); err != nil {
			return r, err
		}
		return Record{Document: &Document{name, m.GetContent()}}, nil
	case tableSettings:
		var m catalogpb.Setting
		if err := decode(value, &m); err != nil {
			return r, err
		}
		return Record{Setting: &Setting{Name: name, Value: m.GetValue(), Revision: m.GetRevision()}}, nil
	default:
		return r, fmt.Errorf("%w: a record of table %q", ErrNewer, table)
	}
}
