import KeyManagement
import Router
import Scheduler
import StorePorts

extension NodeEncryption {
    /// Names the schedules that ask for encryption in an unencrypted store, or show a key that they do not have.
    package func checkSchedules(of cell: String, completion: @escaping ([Finding]) -> Void) {
        let isEncrypted: Bool = router.keys.isStoreEncrypted
        router.schedules.askingForEncryption(limit: 20) {
            !isEncrypted || KeyCatalog.isIneffective($0, isBound: $1)
        } completion: { result in
            switch result {
            case .success(let arns): completion(arns.map(isEncrypted ? Self.ineffectiveKey : Self.unencrypted))
            case .failure(let error):
                let problem = "the schedules cannot be read: \(error.reason)"
                completion([Finding(.warning, "encryption", cell, problem, remedy: "Run `busbar store scrub`.")])
            }
        }
    }
}
