import EventModel

/// AWS replaces an account's id among the principals of a policy by the ARN of the account's root (spec: control §13.2).
public enum AccountPrincipals {
    /// A policy as it reads back. The rest of the text stays as it is, and so does a text that is no policy.
    public static func expanded(in policy: String, partition: String) -> String {
        let bytes: [UInt8] = Array(policy.utf8)
        // Most policies have no such text, and need not be parsed.
        guard bytes.split(separator: UInt8(ascii: "\"")).contains(where: isAccountID) else { return policy }
        let document: LocatedJSON
        do { document = try LocatedJSON(parsing: bytes) } catch { return policy }
        let statements: [LocatedJSON] = document.values(of: ["Statement"])
        let principals: [LocatedJSON] = statements.flatMap { $0.values(of: ["Principal", "NotPrincipal"]) }
        var output: [UInt8] = []
        var copied: Int = 0
        for name: LocatedJSON in principals.flatMap({ $0.values(of: ["AWS"]) }) {
            guard case .string(let text) = name.content, let account: AccountID = AccountID(text) else { continue }
            output += bytes[copied..<name.range.lowerBound]
            output += JSONValue.string("arn:\(partition):iam::\(account):root").bytes
            copied = name.range.upperBound
        }
        return String(decoding: output + bytes[copied...], as: UTF8.self)
    }

    private static func isAccountID(_ text: ArraySlice<UInt8>) -> Bool {
        text.count == 12 && text.allSatisfy { (0x30...0x39).contains($0) }
    }
}

extension LocatedJSON {
    /// The values of an object's fields with these names, in the order of the text. An array gives its elements.
    fileprivate func values(of names: [String]) -> [LocatedJSON] {
        guard case .object(let members) = content else { return [] }
        return members.filter { member in names.contains { $0.utf8.elementsEqual(member.key.utf8) } }.flatMap {
            (member: Member) -> [LocatedJSON] in
            if case .array(let elements) = member.value.content { elements } else { [member.value] }
        }
    }
}
