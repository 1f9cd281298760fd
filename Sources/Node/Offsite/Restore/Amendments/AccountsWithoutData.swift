import Backups
import EventModel
import Router
import SansIO
import StorePorts

/// Suspends the accounts whose data another cell has. Their buses are missing here, so their events would be acknowledged and dropped.
struct AccountsWithoutData: RestoreAmendment {
    /// The cell that has the data of each account.
    let homes: [AccountID: String]
    let time: Timestamp

    /// The table of suspensions does not go back, so a restore reads it anyway.
    let prefixes: [String] = []

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var suspended: [String] = []
        for (account, home) in homes.sorted(by: { $0.key < $1.key }) {
            let key: String = Suspension.key(of: account)
            let reason: String = "After a recovery, the data of this account is in cell \(home)"
            let former: JSONObject? = try rows.object(key, at: .latest)
            guard let row = Suspension(reason: reason, since: time).row(replacing: former) else { continue }
            try rows.write(row, at: key)
            suspended.append(account.description)
        }
        return Self.note("Accounts that are suspended here, because another cell has their data", suspended)
    }
}
