import EventModel

/// A queue as people name it: by its name, its ARN or its URL.
package struct TypedQueue: Equatable, Sendable {
    package let name: String
    /// Nil for a bare name.
    package let account: String?
    /// Nil unless an ARN or a host of AWS names it.
    package let region: String?

    /// Any text that is neither the ARN nor the URL of a queue is a name.
    package init(_ text: String) {
        if let arn = ARN(text), arn.service == "sqs" {
            self.init(name: arn.resource, account: arn.account, region: arn.region)
            return
        }
        let parts: [Substring] = text.split(separator: "/")
        guard parts.count >= 4, ["http:", "https:"].contains(parts[0].lowercased()),
            let account = AccountID(parts[parts.count - 2])
        else {
            self.init(name: text, account: nil, region: nil)
            return
        }
        let labels: [Substring] = parts[1].split(separator: ".")
        let isOfAWS: Bool = labels.count > 3 && labels[0] == "sqs" && labels[2] == "amazonaws"
        self.init(
            name: String(parts[parts.count - 1]),
            account: account.description,
            region: isOfAWS ? String(labels[1]) : nil
        )
    }

    private init(name: String, account: String?, region: String?) {
        self.name = name
        self.account = account
        self.region = region
    }

    /// Whether it may be a queue of this account and region.
    package func mayBe(in account: String, region: String) -> Bool {
        (self.account ?? account) == account && (self.region ?? region) == region
    }

    /// Whether it may be the queue with an ARN.
    package func mayBe(_ text: String) -> Bool {
        guard let arn = ARN(text), arn.resource == name else { return false }
        return mayBe(in: arn.account, region: arn.region)
    }

    /// Its ARN, with the given region unless it names one; nil for a bare name.
    package func arn(defaultRegion: String) -> String? {
        let region: String = region ?? defaultRegion
        return account.map { "arn:\(ARN.partition(of: region)):sqs:\(region):\($0):\(name)" }
    }
}
