import EventModel
import ServiceKit

/// The names of keys and aliases (spec: kms §1).
extension ResourceKey {
    /// Parses a key id, `alias/NAME`, or the ARN of either; nil for any other ARN.
    package init?(keyIdentifier text: String, account: AccountID, region: String) {
        var (account, region, path) = (account, region, text.hasPrefix("alias/") ? text : "key/\(text)")
        if text.hasPrefix("arn:") {
            guard let arn = ARN(text), arn.service == "kms", let owner = AccountID(arn.account) else { return nil }
            (account, region, path) = (owner, arn.region, arn.resource)
        }
        let isAlias = path.hasPrefix("alias/")
        guard isAlias || path.hasPrefix("key/") else { return nil }
        let name = String(path.drop { $0 != "/" }.dropFirst())
        self.init(isAlias ? KeyAlias.kind : ManagedKey.kind, region: region, account: account, name: name)
    }

    package var isAlias: Bool { kind == KeyAlias.kind }

    package var kmsARN: String {
        "arn:\(ARN.partition(of: region)):kms:\(region):\(account):\(isAlias ? "alias" : "key")/\(name)"
    }
}
