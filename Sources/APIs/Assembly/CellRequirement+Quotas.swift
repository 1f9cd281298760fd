import AccountMigration
import Accounting
import EventModel
import Router
import Scheduler

/// Where the quotas of accounts come from. An account's own quotas move with it, and the general ones do not.
package final class QuotaSources {
    package var general: [Quota: Int] = [:]
    package var own: [AccountID: [Quota: Int]] = [:]
}

/// A need has the form `NAME=NUMBER`.
extension CellRequirement {
    /// The general quotas must have room for what an account has stored, and allow it as much as here otherwise.
    static func quotas(_ sources: QuotaSources, _ router: EventRouter) -> CellRequirement {
        CellRequirement("quotas") { [unowned router] (account: AccountID) -> [String] in
            let usage = router.ledger[account]
            return Quota.allCases.filter { sources.own[account]?[$0] == nil }.compactMap { quota in
                let needed: Int? =
                    switch quota {
                    case .storedMegabytes: usage.ownBytes >> 20 + 1
                    case .archivedMegabytes: usage.archivedBytes >> 20 + 1
                    case .queues: usage.queues
                    case .callsPerSecond, .kilobytesPerSecond, .fifoMessagesPerSecond: sources.general[quota] ?? .max
                    default: sources.general[quota]
                    }
                return needed.map { "\(quota.rawValue)=\($0)" }
            }
        } gap: { _, need in
            shortfall(of: need, in: "quotas") { Quota(rawValue: $0).flatMap { sources.general[$0] } }
        }
    }

    /// No limit of an account's resources and requests may be lower than here.
    static func limits(_ settings: RouterSettings) -> CellRequirement {
        let (quotas, schedules) = (settings.quotas, settings.schedules)
        let limits: [String: Int] = [
            "eventBusesPerAccount": quotas.eventBusesPerAccount, "rulesPerBus": quotas.rulesPerBus,
            "targetsPerRule": quotas.targetsPerRule, "entriesPerPutEvents": quotas.entriesPerPutEvents,
            "putEventsBytes": quotas.putEventsBytes, "eventPatternCharacters": quotas.eventPatternCharacters,
            "busPolicyCharacters": quotas.busPolicyCharacters, "queuesPerAccount": quotas.queuesPerAccount,
            "queueMessageBytes": quotas.queueMessageBytes, "schedulesPerAccount": schedules.schedulesPerAccount,
            "scheduleGroupsPerAccount": schedules.groupsPerAccount,
        ]
        return CellRequirement("limits", needs: { _ in limits.map { "\($0)=\($1)" } }) { _, need in
            shortfall(of: need, in: "limits") { limits[$0] }
        }
    }

    /// The cell must go on keeping an account's letters, and must not delete those that it brings sooner than here.
    static func keptLetters(_ router: EventRouter) -> CellRequirement {
        let settings: KeptLetterSettings = router.context.settings.keptLetters
        let days: Int = settings.retention.map { Int($0.components.seconds / 86_400) } ?? .max
        let limits: [String: Int] = ["retentionDays": days, "accountMegabytes": (settings.accountBytes ?? .max) >> 20]
        return CellRequirement("keptLetters") { [unowned router] (account: AccountID) -> [String] in
            let needs: [String] = router.keptLetters.isEnabled(for: account) ? ["enabled=1"] : []
            let bytes: Int = router.ledger[account].keptBytes
            guard bytes > 0 else { return needs }
            let retention: Duration? = router.keptLetters.retention(of: account)
            let neededDays: Int = retention.map { Int(($0.components.seconds + 86_399) / 86_400) } ?? .max
            return needs + ["retentionDays=\(neededDays)", "accountMegabytes=\((bytes - 1) >> 20 + 1)"]
        } gap: { _, need in
            if need == "enabled=1" { return settings.isEnabled ? nil : "`keptLetters.enabled` is false" }
            if need == "retentionDays=\(Int.max)", days < .max {
                return "`keptLetters.retentionDays` is \(days), and the account's letters have no retention"
            }
            return shortfall(of: need, in: "keptLetters") { limits[$0] }
        }
    }

    private static func shortfall(of need: String, in section: String, limit: (String) -> Int?) -> String? {
        let parts = need.split(separator: "=")
        guard parts.count == 2, let needed = Int(parts[1]), let limit = limit(String(parts[0])), limit < needed else {
            return nil
        }
        return "`\(section).\(parts[0])` is \(limit) instead of \(needed == .max ? "unlimited" : "at least \(needed)")"
    }
}
