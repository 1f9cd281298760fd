import EventModel

/// The parts of the key `KIND/REGION/ACCOUNT/NAME` of a row.
struct RowAddress {
    let region: String
    let account: AccountID
    let name: String

    init?(_ key: String) {
        let parts: [String] = key.split(separator: "/", maxSplits: 3).map(String.init)
        guard parts.count == 4, let account = AccountID(parts[2]) else { return nil }
        region = parts[1]
        self.account = account
        name = parts[3]
    }

    /// Names the resource for the operator.
    func title(_ noun: String) -> String { "\(noun) \(region)/\(account)/\(name)" }

    func arn(_ service: String, _ resource: String) -> ARN {
        ARN(service: service, region: region, account: account.description, resource: resource)
    }
}

extension String {
    /// The numbers of twelve digits in this text.
    var mentionedAccounts: Set<AccountID> {
        let numbers: [Substring.UTF8View] = self[...].utf8.split { !(0x30...0x39).contains($0) }
        return Set(numbers.compactMap { AccountID(Substring($0)) })
    }
}
