import EventModel

/// The parts of the ARN of a user or role.
package struct PrincipalName: Sendable {
    package let partition: String
    package let account: AccountID
    package let kind: PrincipalDeclaration.Kind
    package let path: String
    package let name: String

    package init?(_ text: String) {
        guard let arn = ARN(text), arn.service == "iam", let account = AccountID(arn.account),
            let first = arn.resource.firstIndex(of: "/"), let last = arn.resource.lastIndex(of: "/"),
            let kind = PrincipalDeclaration.Kind(rawValue: String(arn.resource[..<first]))
        else { return nil }
        (partition, self.account, self.kind) = (arn.partition, account, kind)
        path = String(arn.resource[first...last])
        name = String(arn.resource[arn.resource.index(after: last)...])
        self.arn = "arn:aws:iam:\(arn.region):\(account):\(arn.resource)"
        if name.isEmpty { return nil }
    }

    /// The ARN in the partition `aws`, under which principals are kept.
    package let arn: String
}

/// The 21-character ids of IAM entities.
package enum UniqueID {
    private static let alphabet: [UInt8] = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".utf8)
    package static let randomBytes: Int = 17

    package static func make(prefix: String, from bytes: [UInt8]) -> String {
        prefix + String(decoding: bytes.map { alphabet[Int($0 & 31)] }, as: UTF8.self)
    }

    /// Whether a text has the form of the id of a user or role.
    package static func isOfPrincipal(_ id: String) -> Bool {
        id.utf8.count == 21 && id.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x41...0x5A).contains($0) }
            && ["AIDA", "AROA"].contains(where: id.hasPrefix)
    }

    /// Whether an id is ``derived(prefix:from:)``, so that it cannot tell a principal from its namesake.
    package static func isDerived(_ id: String) -> Bool { id.utf8.dropFirst(4).first == UInt8(ascii: "0") }

    /// A stable id for an entity that has no stored one. Its `0` distinguishes it from every random id.
    package static func derived(prefix: String, from arn: String) -> String {
        // FNV-1a
        let hash = arn.utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        return make(prefix: prefix + "0", from: (0..<16).map { UInt8(truncatingIfNeeded: hash >> UInt64(4 * $0)) })
    }
}

extension PrincipalDeclaration {
    /// The id of a principal of the configuration.
    package func uniqueID(in account: AccountID) -> String {
        UniqueID.derived(prefix: kind == .user ? "AIDA" : "AROA", from: arn(in: account))
    }
}
