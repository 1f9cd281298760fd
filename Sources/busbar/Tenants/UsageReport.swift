import AdminAPI
import EventModel
import NodeSettings
import NodeSupport
import TypedInput

/// The usage of several cells in one month, and its three forms.
struct UsageReport {
    /// What `--json` prints, and `--add` reads.
    private struct Document: JSONFields {
        var month: String
        var cells: [String]
        /// The accounts to which the report is limited.
        var only: [String]?
        var accounts: [UsageView.Account]
        var unreadable: [String]?
    }

    /// A line of the table or of the CSV.
    private struct Line {
        /// The month or the day.
        let period: String
        let account: String
        let name: String?
        let figures: [Int]
    }

    let isDaily: Bool
    /// The selected accounts; empty for all.
    private let only: Set<String>
    /// Empty before the first page.
    private(set) var month: String = ""
    /// What the operator should know before sending a bill.
    private(set) var notes: [String] = []
    private(set) var unreadable: [String] = []
    private var cells: [String] = []
    private var accounts: [String: UsageView.Account] = [:]

    init(isDaily: Bool, only: [String] = []) {
        self.isDaily = isDaily
        self.only = Set(only)
    }

    mutating func add(_ page: UsageView) {
        month = page.month
        unreadable += page.unreadable
        for account in page.accounts { add(account) }
        guard !cells.contains(page.cell) else { return }
        cells.append(page.cell)
        let open: String = "\(month) has not ended (UTC), so its figures still grow."
        if month == page.presentMonth, !notes.contains(open) { notes.append(open) }
        if !page.isSaved { notes.append("Cell \(page.cell) cannot save its latest figures; a crash would lose them.") }
        if !page.months.contains(month), page.accounts.isEmpty {
            let range: String = page.months.isEmpty ? "" : " It has \(page.months.joined(separator: ", "))."
            notes.append("Cell \(page.cell) has no usage for \(month).\(range)")
        }
        for later in page.months where later > page.presentMonth {
            notes.append("Cell \(page.cell) has usage for \(later), so its clock is or was wrong.")
        }
    }

    /// Adds the output of another report.
    mutating func add(json text: String) throws {
        let malformed: AdminClient.Failure = .init(description: "it is not the output of `busbar tenant usage --json`")
        let document: Document
        let value: JSONValue
        do throws(JSONError) { value = try JSONValue(parsing: text) } catch {
            throw AdminClient.Failure(description: "\(malformed.description): \(error.words(in: Array(text.utf8)))")
        }
        do { document = try Document(json: value.object ?? [:]) } catch { throw malformed }
        guard !document.cells.isEmpty else { throw malformed }
        guard document.month == month else {
            throw AdminClient.Failure(description: "it has the month \(document.month), and this report \(month)")
        }
        if let twice = document.cells.first(where: cells.contains) {
            throw AdminClient.Failure(description: "this report has the usage of cell \(twice) already")
        }
        if let limit = document.only, only.isEmpty || !only.isSubset(of: limit) {
            throw AdminClient.Failure(description: "it is limited to some accounts, and lacks others of this report")
        }
        guard document.accounts.allSatisfy(isWellFormed) else { throw malformed }
        guard !isDaily || document.accounts.allSatisfy({ $0.days != nil }) else {
            throw AdminClient.Failure(description: "it was made without --daily")
        }
        cells += document.cells
        unreadable += document.unreadable ?? []
        for account in document.accounts { add(account) }
    }

    private func isWellFormed(_ account: UsageView.Account) -> Bool {
        AccountID(account.account) != nil && account.figures.allSatisfy { $0 >= 0 }
            && (account.days ?? []).allSatisfy { day in
                day.day.hasPrefix(month) && day.day.dropFirst(month.count).wholeMatch(of: #/-[0-3][0-9]/#) != nil
                    && day.figures.allSatisfy { $0 >= 0 }
            }
    }

    private mutating func add(_ part: UsageView.Account) {
        var sum: UsageView.Account = accounts[part.account] ?? UsageView.Account(account: part.account)
        sum.name = sum.name ?? part.name
        sum.add(part)
        if isDaily {
            var days: [UsageView.Day] = sum.days ?? []
            for day in part.days ?? [] {
                if let index = days.firstIndex(where: { $0.day == day.day }) {
                    days[index].add(day)
                } else {
                    days.append(day)
                }
            }
            sum.days = days.sorted { $0.day < $1.day }
        }
        accounts[part.account] = sum
    }

    /// Drops the accounts that are not selected, after all parts were added.
    mutating func select() {
        let kept: Set<String> = only
        guard !kept.isEmpty else { return }
        accounts = accounts.filter { kept.contains($0.key) }
        unreadable.removeAll { !kept.contains($0) }
        for account in kept.subtracting(accounts.keys).subtracting(unreadable).sorted() {
            notes.append("Account \(account) has no usage for \(month) in \(cells.joined(separator: ", ")).")
        }
    }

    private var sorted: [UsageView.Account] { accounts.values.sorted { $0.account < $1.account } }

    private var lines: [Line] {
        sorted.flatMap { (entry: UsageView.Account) -> [Line] in
            guard let days = entry.days else {
                return [Line(period: month, account: entry.account, name: entry.name, figures: entry.figures)]
            }
            return days.map { Line(period: $0.day, account: entry.account, name: entry.name, figures: $0.figures) }
        }
    }

    var json: String {
        let missing: [String]? = unreadable.isEmpty ? nil : unreadable
        let limit: [String]? = only.isEmpty ? nil : only.sorted()
        let document: Document = Document(
            month: month,
            cells: cells,
            only: limit,
            accounts: sorted,
            unreadable: missing
        )
        return JSONValue.object(document.json).text
    }

    var table: [String] {
        var total: UsageView.Account = UsageView.Account(account: "total")
        for account in accounts.values { total.add(account) }
        let titles: [String] = ["EVENTS", "DELIVERIES", "MESSAGES", "BYTES", "STORED BYTE-HOURS"]
        let sums: [String] = total.figures.map { "\($0)" }
        let widths: [Int] = zip(titles, sums).map { max($0.count, $1.count) }
        func row(_ account: String, _ name: String, _ day: String, _ figures: [String]) -> [String] {
            let aligned: [String] = zip(figures, widths).map {
                String(repeating: " ", count: max(0, $1 - $0.count)) + $0
            }
            return (isDaily ? [account, name, day] : [account, name]) + aligned
        }
        let body: [[String]] = lines.map { line in
            row(line.account, line.name ?? "-", line.period, line.figures.map { "\($0)" })
        }
        return TextTable.lines([row("ACCOUNT", "NAME", "DAY", titles)] + body + [row(total.account, "", "", sums)])
    }

    var csv: [String] {
        let head: String =
            "\(isDaily ? "day" : "month"),account,name,events,deliveries,messages,bytes,stored_byte_hours"
        let body: [String] = lines.map { line in
            let texts: [String] = [line.period, Self.cell(line.account), Self.cell(line.name ?? "")]
            return (texts + line.figures.map { "\($0)" }).joined(separator: ",")
        }
        return [head] + body
    }

    /// Text as a field of CSV. Quotes alone do not keep a spreadsheet from reading it as a formula, a number, a date or a truth
    /// value, so everything but a plain word gets an apostrophe.
    static func cell(_ text: String) -> String {
        let isWord: Bool = text.wholeMatch(of: #/[A-Za-z][A-Za-z_-]*/#) != nil
        if text.isEmpty || isWord && !["true", "false"].contains(text.lowercased()) { return text }
        var field: String = "'"
        for scalar in TerminalText.escaped(text).unicodeScalars {
            switch scalar {
            case "\"": field += "\"\""
            // Where the semicolon separates fields, the rest would begin a cell, whatever the quotes.
            case ";": field += "\\u003b"
            default: field.unicodeScalars.append(scalar)
            }
        }
        return field.unicodeScalars.contains { $0 == "," || $0 == "\"" } ? "\"\(field)\"" : field
    }
}
