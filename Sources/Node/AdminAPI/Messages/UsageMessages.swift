import Accounting
import EventModel
import Metering
import NodeSettings
import NodeSupport
import SansIO

/// The query of `GET /usage`.
package struct UsageInput: AdminInput, Equatable {
    package static let queryParameters: [QueryParameter] = [
        .init("month", "A month in UTC, such as 2027-01; by default the present one"),
        .init("account", "Only this account"),
        .init("daily", "Whether each account has its days", type: .boolean),
        .init("after", "The field next of the previous page"),
        .init("cell", "One of the removedCells, instead of this cell"),
    ]

    package var query: UsageQuery
    package var isDaily: Bool
    /// A removed cell whose usage this one keeps.
    package var cell: String?

    package init(_ query: UsageQuery, isDaily: Bool) {
        self.query = query
        self.isDaily = isDaily
    }

    /// Refuses what it does not know, because a mistyped parameter would bill the wrong month.
    package init(_ request: HTTPRequest, rest: String) throws {
        self.init(UsageQuery(), isDaily: false)
        var seen: Set<Substring> = []
        for field in request.target.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
            let name: Substring = field.prefix { $0 != "=" }
            let value: Substring = field.dropFirst(name.count + 1)
            switch name {
            case "month":
                query.month = UsageMonth(value)
                if query.month == nil { throw AdminRefusal("month must look like 2027-01") }
            case "account", "after":
                guard let account = AccountID(value) else { throw AdminRefusal("\(name) must be twelve digits") }
                if name == "account" { query.account = account } else { query.after = account }
            case "daily":
                guard let flag = Bool(String(value)) else { throw AdminRefusal("daily must be true or false") }
                isDaily = flag
            case "cell":
                guard NodeInvitation.isName(String(value)) else {
                    throw AdminRefusal("cell must be the name of a cell")
                }
                cell = String(value)
            default: throw AdminRefusal("the parameters are month, account, daily, after and cell")
            }
            guard seen.insert(name).inserted else { throw AdminRefusal("\(name) is given more than once") }
        }
    }

    package var targetSuffix: String {
        let fields: [String?] = [
            query.month.map { "month=\($0)" }, query.account.map { "account=\($0)" }, query.after.map { "after=\($0)" },
            cell.map { "cell=\($0)" },
        ]
        return "?" + (fields.compactMap { $0 } + ["daily=\(isDaily)"]).joined(separator: "&")
    }
}

/// The figures of docs/operations/onboarding.md#bill-by-usage.
package protocol UsageFigures {
    var events: Int { get set }
    var deliveries: Int { get set }
    var messages: Int { get set }
    var bytes: Int { get set }
    var storedByteHours: Int { get set }
}

extension UsageFigures {
    /// In the order of a report's columns.
    package var figures: [Int] { [events, deliveries, messages, bytes, storedByteHours] }

    package mutating func add(_ other: some UsageFigures) {
        events.addUpToMaximum(other.events)
        deliveries.addUpToMaximum(other.deliveries)
        messages.addUpToMaximum(other.messages)
        bytes.addUpToMaximum(other.bytes)
        storedByteHours.addUpToMaximum(other.storedByteHours)
    }
}

/// A page of one cell's usage in a month.
package struct UsageView: AdminView, Equatable {
    package struct Day: JSONFields, UsageFigures, Equatable {
        /// Such as `2027-01-31`.
        package var day: String
        package var events: Int = 0
        package var deliveries: Int = 0
        package var messages: Int = 0
        package var bytes: Int = 0
        package var storedByteHours: Int = 0
    }

    package struct Account: JSONFields, UsageFigures, Equatable {
        package var account: String
        package var name: String?
        package var events: Int = 0
        package var deliveries: Int = 0
        package var messages: Int = 0
        package var bytes: Int = 0
        package var storedByteHours: Int = 0
        /// The days with usage, if they were asked for.
        package var days: [Day]?

        package init(account: String) { self.account = account }
    }

    package var cell: String
    package var month: String
    package var presentMonth: String
    /// The months for which the cell has usage.
    package var months: [String]
    /// False if the store has refused the latest figures.
    package var isSaved: Bool
    package var accounts: [Account] = []
    /// Each day of the month, with the sums of this page's accounts.
    package var days: [Day]
    /// The accounts whose usage is corrupt, and missing above.
    package var unreadable: [String]
    /// The parameter `after` of the next page.
    package var next: String?
    /// The cells that have left the group, and whose usage this one may keep.
    package var removedCells: [String]?
}

/// Some accounts from the usage of a cell that leaves the group. They replace what an earlier request has sent of them.
package struct RemovedUsageInput: AdminBody {
    package static let usage: String = usage(#"{"cell": CELL, "month": MONTH, "accounts": [ACCOUNT, ...]}"#)
    package static let isClosed: Bool = true
    package static let maximumAccounts: Int = 8

    package var cell: String
    package var month: String
    /// Each with its days.
    package var accounts: [UsageView.Account]
}

extension UsageView {
    package init(_ page: UsagePage, cell: String, isDaily: Bool) {
        self.init(
            cell: cell,
            month: page.month.description,
            presentMonth: page.presentMonth.description,
            months: page.months.map(\.description),
            isSaved: page.isSaved,
            days: (1...page.month.dayCount).map { Day(day: page.month.date(ofDay: $0)) },
            unreadable: page.unreadable.map(\.description),
            next: page.next?.description
        )
        for entry in page.entries {
            var account: Account = Account(account: entry.account.description)
            account.name = entry.row.name.isEmpty ? nil : entry.row.name
            account.days = isDaily ? [] : nil
            for (index, usage) in zip(days.indices, entry.row.days) {
                let day: Day = Day(
                    day: days[index].day,
                    events: usage.counts.events,
                    deliveries: usage.counts.deliveries,
                    messages: usage.counts.messages,
                    bytes: usage.counts.bytes,
                    storedByteHours: usage.storedByteHours
                )
                account.add(day)
                days[index].add(day)
                if day != Day(day: day.day) { account.days?.append(day) }
            }
            accounts.append(account)
        }
    }
}
