import Accounting
import EventModel

/// Reads quotas: those for all accounts in the section `quotas`, and those of an account where it is declared.
enum QuotaReader {
    static func read(_ reader: ConfigurationReader?) -> [Quota: Int] {
        guard let reader else { return [:] }
        var quotas: [Quota: Int] = [:]
        for quota in Quota.allCases {
            if let value = reader.integer(quota.rawValue, in: quota.range) { quotas[quota] = value }
        }
        reader.finish()
        return quotas
    }

    /// Reads the quotas of an account in the identity file, and adds a remark for every mistake.
    static func read(
        _ values: [String: Int],
        of account: AccountID,
        at place: String,
        _ remarks: inout [FileRemark]
    ) -> [Quota: Int] {
        var quotas: [Quota: Int] = [:]
        for (name, value) in values.sorted(by: { $0.key < $1.key }) {
            if let fault = fault(name, value) {
                remarks.append(FileRemark(path: place, text: "account \(account): \(fault)"))
            } else if let quota = Quota(rawValue: name) {
                quotas[quota] = value
            }
        }
        return quotas
    }

    /// What is wrong with a quota; nil when it can be used.
    static func fault(_ name: String, _ value: Int) -> String? {
        let names = Quota.allCases.map(\.rawValue)
        guard let quota = Quota(rawValue: name) else {
            let hint = Suggestion.closest(to: name, among: names).map { "; did you mean '\($0)'?" } ?? ""
            return "'\(name)' is not a quota\(hint)"
        }
        guard !quota.range.contains(value) else { return nil }
        return "\(name) must be a whole number from \(quota.range.lowerBound) to \(quota.range.upperBound)"
    }
}
