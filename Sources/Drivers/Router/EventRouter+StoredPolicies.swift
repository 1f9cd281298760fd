import EventModel
import Queues
import ServiceKit
import StorePorts

/// Lets IAM update resource policies when a principal is deleted or renamed.
extension EventRouter {
    /// The resource policies of all accounts, in no order.
    package var storedPolicies: [StoredPolicy] {
        busPolicies + queuePolicies + keys.storedPolicies + context.servicePolicies.flatMap { $0() }
    }

    /// Adds the policies of a service's resources to ``storedPolicies``.
    package func registerPolicies(_ list: @escaping () -> [StoredPolicy]) { context.servicePolicies.append(list) }

    /// Implements ``StoredPolicy/update`` for a resource in the catalog.
    package func updatePolicy(
        of account: AccountID,
        _ completion: @escaping StoredPolicy.Completion,
        deltas: @escaping (CatalogState) -> [CatalogDelta]
    ) {
        catalog.perform(for: account) { state throws(CatalogError) in
            (deltas(state), ())
        } completion: { (result: Result<Void, CatalogError>) in
            switch result {
            case .success: completion(nil)
            case .failure(.tooLarge(let text)): completion(.tooLarge(text))
            case .failure(.store(let error)): completion(.store(error))
            case .failure(let error): completion(.store(StoreError(.failed, "\(error)")))
            }
        }
    }

    private var busPolicies: [StoredPolicy] {
        catalog.state.entries.compactMap { address, entry in
            guard let text = entry.bus.policy else { return nil }
            return StoredPolicy(of: address.arn, text: text) { [self] edit, completion in
                updatePolicy(of: address.account, completion) { state in
                    guard var bus = state.entries[address]?.bus else { return [] }
                    bus.policy = bus.policy.map(edit)
                    return [.bus(address, bus)]
                }
            }
        }
    }

    private var queuePolicies: [StoredPolicy] {
        queues.policies.map { key, text in
            StoredPolicy(of: key.description, text: text) { [queues] edit, completion in
                queues.updatePolicy(of: key) {
                    $0.map(edit)
                } completion: { result in
                    switch result {
                    case .success, .failure(.noSuchQueue): completion(nil)
                    case .failure(.tooLarge(let text)): completion(.tooLarge(text))
                    case .failure(.store(let error)): completion(.store(error))
                    case .failure: completion(.store(StoreError(.conflict, "the account is busy or moving")))
                    }
                }
            }
        }
    }
}
