import Accounting
import EventModel

extension AccountLedger {
    /// The response to `GET /quotas`: the accounts that were refused most often or store the most, with usage and limits.
    func report(on hosted: Set<AccountID>, only chosen: Set<AccountID>?) -> JSONObject {
        let ranked = accounts.filter { hosted.contains($0.account) && chosen?.contains($0.account) != false }
            .map { (usage: $0, refusals: $0.refusals.values.reduce(0, +)) }
            .sorted {
                ($1.refusals, $1.usage.storedBytes, $0.usage.account) < (
                    $0.refusals, $0.usage.storedBytes, $1.usage.account
                )
            }
        return [
            "accounts": .array(
                ranked.prefix(QuotaReportInput.maximumAccounts).map { $0.usage.json(cost(of: $0.usage.account)) }
            ),
            "hosted": .integer(hosted.count),
        ]
    }
}

extension AccountUsage {
    fileprivate func json(_ cost: AccountCost) -> JSONValue {
        var (limits, refused) = (JSONObject(), JSONObject())
        for quota in Quota.allCases {
            limits[quota.rawValue] = quotas[quota].map { .integer($0) }
            refused[quota.rawValue] = refusals[quota].map { .integer($0) }
        }
        return .object([
            "account": .string(account.description), "storedBytes": .integer(storedBytes),
            "quotaBytes": .integer(ownBytes),
            "archivedBytes": .integer(archivedBytes), "queues": .integer(queues), "connections": .integer(connections),
            "keptBytes": .integer(keptBytes),
            "limits": .object(limits), "refusals": .object(refused), "usage": .object(cost.json),
        ])
    }
}
