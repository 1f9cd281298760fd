import AccountMigration
import EventModel
import HTTPTargets

/// Another cell must not cap the settings of an account's API destinations further than this one.
extension CellRequirement {
    static func destinationTimeout(_ endpoints: Endpoints) -> CellRequirement {
        atLeast("endpoints.maximumTimeoutSeconds", limit: { endpoints.limits.maximumTimeoutSeconds }) { account in
            endpoints.settings(of: account).map(endpoints.limits.timeoutSeconds)
        }
    }

    static func destinationConcurrency(_ endpoints: Endpoints) -> CellRequirement {
        atLeast("endpoints.maximumConcurrency", limit: { endpoints.limits.maximumConcurrency ?? .max }) { account in
            endpoints.settings(of: account).filter { $0.concurrency != nil }.compactMap(endpoints.limits.concurrency)
        }
    }

    private static func atLeast(_ key: String, limit: @escaping () -> Int, used: @escaping (AccountID) -> [Int])
        -> CellRequirement
    {
        CellRequirement(key) { (account: AccountID) -> [String] in
            used(account).max().map { [String($0)] } ?? []
        } gap: { _, need in
            if let value: Int = Int(need), value <= limit() { return nil }
            return "`\(key)` is \(limit()), but an API destination has \(need)"
        }
    }
}
