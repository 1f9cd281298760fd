import EventModel
import Metering
import NodeSupport
import SansIO
import StorePorts

/// The usage of cells that have left a group, in the store of its first cell: a row for each cell, month and account.
struct RemovedUsage {
    let store: any StorePort

    private static let prefix: String = "bulk-removed-usage/"
    private static let pageSize: Int = 128

    private static func start(of cell: String, in month: UsageMonth) -> String { "\(prefix)\(cell)/\(month)/" }

    func write(_ input: RemovedUsageInput, completion: @escaping StoreCompletion<Void>) throws {
        guard let month = UsageMonth(input.month), input.accounts.count <= RemovedUsageInput.maximumAccounts,
            input.accounts.allSatisfy({ Self.isValid($0, in: month) })
        else {
            throw AdminRefusal(
                "give a month, and up to \(RemovedUsageInput.maximumAccounts) accounts of its daily usage"
            )
        }
        let rows: [ConfigurationChange] = input.accounts.map {
            ConfigurationChange(
                key: Self.start(of: input.cell, in: month) + $0.account,
                value: JSONValue.object($0.json).bytes
            )
        }
        store.configure(rows, completion: completion)
    }

    private static func isValid(_ account: UsageView.Account, in month: UsageMonth) -> Bool {
        let dates: [String] = (1...month.dayCount).map(month.date(ofDay:))
        guard let days = account.days, days.count <= dates.count else { return false }
        return AccountID(account.account) != nil && (account.name?.utf8.count ?? 0) <= 512
            && (account.figures + days.flatMap(\.figures)).allSatisfy { $0 >= 0 }
            && days.allSatisfy { dates.contains($0.day) }
    }

    /// Reads one row more than a page has.
    func read(
        of cell: String,
        in month: UsageMonth,
        _ query: UsageQuery,
        completion: @escaping StoreCompletion<[ConfigurationEntry]>
    ) {
        let start: String = Self.start(of: cell, in: month)
        let first: String? = query.account.map { "\(start)\($0)" } ?? query.after.map { "\(start)\($0)/" }
        store.configuration(
            from: first ?? start,
            before: query.account.map { "\(start)\($0)/" } ?? start + ":",
            limit: Self.pageSize + 1,
            // The limit bounds the read, because a row has a few KB.
            within: .nodeWithoutLimit,
            completion: completion
        )
    }

    /// `page` is one of this cell for the same month.
    static func view(of rows: [ConfigurationEntry], cell: String, like page: UsagePage, isDaily: Bool) -> UsageView {
        var empty: UsagePage = page
        empty.entries = []
        empty.unreadable = []
        empty.isSaved = true
        empty.months = rows.isEmpty ? [] : [page.month]
        empty.next = rows.count > pageSize ? AccountID(rows[pageSize - 1].key.suffix(12)) : nil
        var view: UsageView = UsageView(empty, cell: cell, isDaily: isDaily)
        for row in rows.prefix(pageSize) {
            var account: UsageView.Account
            do { account = try UsageView.Account(json: JSONValue(parsing: row.value).object ?? [:]) } catch {
                view.unreadable.append(String(row.key.suffix(12)))
                continue
            }
            for day in account.days ?? [] {
                if let index = view.days.firstIndex(where: { $0.day == day.day }) { view.days[index].add(day) }
            }
            if !isDaily { account.days = nil }
            view.accounts.append(account)
        }
        return view
    }
}
