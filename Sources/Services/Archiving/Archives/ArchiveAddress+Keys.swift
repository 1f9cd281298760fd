import Encryption
import KeyManagement
import Router
import StorePorts

extension ArchiveAddress {
    package var keyed: KeyedResource { KeyedResource(.archive, region: region, account: account, name: name) }
}

extension RouterContext {
    /// Why an archive can neither take nor hand out events; nil if it can, or if it has no key.
    func keyFault(of address: ArchiveAddress) -> KeyFault? {
        catalog.state.archive(address).flatMap { keys.fault(of: address.keyed, onBus: $0.bus.arn) }
    }
}
