import Encryption

extension BusAddress {
    package var keyed: KeyedResource { KeyedResource(.bus, region: region, account: account, name: name) }
}
