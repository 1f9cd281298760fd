import Encryption
import Router
import Scheduler
import StorePorts

extension NodeEncryption {
    /// Names the schedules that ask for encryption in an unencrypted store.
    package func checkSchedules(of cell: String, completion: @escaping ([Finding]) -> Void) {
        guard router.encryption.status.phase == .off else { return completion([]) }
        router.schedules.askingForEncryption(limit: 20) { result in
            switch result {
            case .success(let arns):
                let problem = "it asks for encryption, but the store is not encrypted"
                let remedy = "Configure encryption.rootKey, and run `busbar encryption enable`."
                completion(arns.map { Finding(.warning, "encryption", $0, problem, remedy: remedy) })
            case .failure(let error):
                let problem = "the schedules cannot be read: \(error.reason)"
                completion([Finding(.warning, "encryption", cell, problem, remedy: "Run `busbar store scrub`.")])
            }
        }
    }
}
