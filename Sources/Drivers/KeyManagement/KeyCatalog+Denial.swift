import Authorization
import Encryption
import ServiceKit
import StorePorts

extension KeyCatalog {
    /// The Deny that keeps a principal from using a key for a resource; nil if there is none, or if the key was deleted.
    ///
    /// The state of the key does not count, because what the principal sets up now goes on when the key is enabled again.
    package func denial(of access: KeyAccess, to arn: String, for scope: KeyScope, by user: KeyUser) -> String? {
        guard let address = addresses[arn] else { return nil }
        var asked: KeyUser = user
        asked.needsAllow = false
        let found: KeyFault? = fault(on: resource(address), access, for: scope, region: address.region, by: asked)
        guard case .denied(let text)? = found?.reason else { return nil }
        return text
    }
}
