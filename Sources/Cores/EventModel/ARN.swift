import SansIO

/// An Amazon Resource Name: `arn:partition:service:region:account:resource`.
public struct ARN: Hashable, Sendable, CustomStringConvertible {
    /// E.g. `aws`.
    public var partition: String
    /// E.g. `events`, `sqs`, `iam`.
    public var service: String
    /// E.g. `us-east-1`; empty for global services.
    public var region: String
    /// The twelve digits of the account; empty where none applies.
    public var account: String
    /// Everything behind the fifth colon; may hold colons.
    public var resource: String

    /// Creates an ARN from its parts. Without a partition it gets that of the region.
    public init(partition: String? = nil, service: String, region: String, account: String, resource: String) {
        self.partition = partition ?? Self.partition(of: region)
        self.service = service
        self.region = region
        self.account = account
        self.resource = resource
    }

    /// Splits a text at its first five colons; nil unless it begins with `arn:` and has six parts with partition, service
    /// and resource not empty.
    ///
    /// Only ASCII is taken. Swift holds texts for equal that differ in bytes, such as the letter K and the sign of the unit
    /// kelvin, and policies do not: a resource would be found by a name that no statement about it sees.
    public init?(_ text: String) {
        let bytes = text.utf8.span
        for index in bytes.indices where bytes[index] >= 0x80 { return nil }
        let colon = UInt8(ascii: ":")
        var start = 4
        guard bytes.starts(with: "arn:"), let partition = bytes.text(from: &start, upTo: colon),
            let service = bytes.text(from: &start, upTo: colon), let region = bytes.text(from: &start, upTo: colon),
            let account = bytes.text(from: &start, upTo: colon), !partition.isEmpty, !service.isEmpty,
            start < bytes.count
        else { return nil }
        let resource = String(decoding: bytes.extracting(droppingFirst: start))
        self.init(partition: partition, service: service, region: region, account: account, resource: resource)
    }

    /// Reads an ARN that is to be kept, such as that of a target; nil also if nothing can have it.
    ///
    /// Partition, service and region are in lower case, the account has twelve digits, and nothing is blank. A line feed at the
    /// end would otherwise lead to a queue that nobody has.
    public static func ofResource(_ text: String) -> ARN? {
        guard let arn = ARN(text) else { return nil }
        let isAccount = arn.account.isEmpty || arn.account == "aws" || AccountID(arn.account) != nil
        let hasBlank = text.utf8.contains { $0 <= 0x20 || $0 == 0x7F }
        let names = [arn.partition, arn.service, arn.region]
        return isAccount && !hasBlank && names.allSatisfy(\.isInLowerCase) ? arn : nil
    }

    /// The text form.
    public var description: String {
        String(joining: "arn:", partition, ":", service, ":", region, ":", account, ":", resource)
    }
}

extension String {
    /// Whether there is nothing but lower-case letters, digits and hyphens.
    fileprivate var isInLowerCase: Bool {
        utf8.allSatisfy { byte in
            (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) || byte == UInt8(ascii: "-")
        }
    }
}
