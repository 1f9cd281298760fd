import AccessPolicy
import Authorization
import SansIO
import TLS
import Yams

/// Reads the section `networks`: what some accounts may reach, and to what they are limited.
package enum NetworkReader {
    /// What a name looks like, for error messages.
    package static let nameForm: String = "1 to 64 letters, digits and hyphens, beginning with a letter or a digit"

    private static let maximumRules: Int = 1_000
    private static let maximumItems: Int = 256
    private static let maximumAuthorityBytes: Int = 32 << 10

    package static func isName(_ text: String) -> Bool {
        text.utf8.count <= 64 && text.wholeMatch(of: #/[A-Za-z0-9][A-Za-z0-9-]*/#) != nil
    }

    /// The rules, in the order of their names.
    static func read(_ root: ConfigurationReader) -> [NetworkRule] {
        guard let section: ConfigurationReader = root.nested(NetworkRule.section) else { return [] }
        let names: [String] = root.value(NetworkRule.section)?.mapping?.compactMap { $0.key.scalar?.string } ?? []
        guard names.count <= maximumRules else {
            section.note("may have at most \(maximumRules) entries")
            return []
        }
        defer { section.finish() }
        return names.sorted().compactMap { (name: String) -> NetworkRule? in
            guard isName(name) else {
                section.note("has a name that is not \(nameForm)", at: section.valueIfAny(name))
                return nil
            }
            return section.nested(name).map { rule(name, $0) }
        }
    }

    private static func rule(_ name: String, _ reader: ConfigurationReader) -> NetworkRule {
        defer { reader.finish() }
        let accounts: String =
            "accounts of twelve digits, ranges like 7000xxxxxxxx, \"*\", organizations like o-a1 or paths like o-a1/r-1"
        var rule: NetworkRule = NetworkRule(
            name: name,
            accounts: list("accounts", reader, of: accounts) { Grantee($0) }
        )
        if reader.items("accounts").isEmpty { reader.miss("accounts", "needs at least one entry") }
        rule.networks = list("networks", reader, of: "networks like 10.0.0.0/8 or fd00::/8", AddressGuard.network)
        for network: AddressRange in rule.networks where AddressGuard.isNeverGranted(network) {
            let complaint: String = "has \(network.networkText), but no grant opens link-local or metadata addresses"
            reader.note(complaint, at: reader.value("networks"), key: "networks")
        }
        if reader.has("ports") {
            rule.ports = list("ports", reader, of: "ports like 443 or ranges like 8000-8999") { PortRange($0) }
            if reader.items("ports").isEmpty { reader.miss("ports", "needs at least one entry; leave it out for all") }
        }
        if reader.has("publicHosts") {
            let hosts: String = "names like hooks.example.com or *.example.com, addresses, networks or \"*\""
            rule.publicHosts = list("publicHosts", reader, of: hosts) { PublicHost($0) }
        }
        rule.authorities = authorities(reader)
        if reader.items("networks").isEmpty, !reader.has("trustedCAs"), rule.publicHosts == nil {
            reader.miss("networks", "is missing: an entry needs networks, trustedCAs or publicHosts")
        }
        return rule
    }

    private static func list<Value>(
        _ key: String,
        _ reader: ConfigurationReader,
        of form: String,
        _ parse: (String) -> Value?
    ) -> [Value] {
        let items: [ConfigurationReader.Item] = reader.items(key)
        if items.count > maximumItems {
            reader.note("may have at most \(maximumItems) entries", at: reader.value(key), key: key)
        }
        return items.compactMap { item in
            if let value: Value = parse(item.text) {
                if let complaint: String = ambiguity(of: item.text) { reader.note(complaint, at: item.node, key: key) }
                return value
            }
            let fix: String = TypedAccount.meant(by: item.text).map { ": write \($0)" } ?? ""
            reader.note("must be \(form), not '\(item.text)'\(fix)", at: item.node, key: key)
            return nil
        }
    }

    /// The two readings of a network whose address has bits after the prefix; nil for any other text.
    private static func ambiguity(of text: String) -> String? {
        let host: String = String(text.prefix { $0 != "/" })
        guard let network: AddressRange = AddressGuard.network(text),
            AddressGuard.network(host)?.address != network.address
        else { return nil }
        return
            "has \(text), which is ambiguous: write \(network.networkText) for the network, or \(host) for one address"
    }

    private static func authorities(_ reader: ConfigurationReader) -> [String] {
        guard let text: String = reader.string("trustedCAs") else { return [] }
        do throws(SettingsRefusal) {
            return try certificates(in: text)
        } catch {
            reader.note(error.description, at: reader.value("trustedCAs"), key: "trustedCAs")
            return []
        }
    }

    /// The PEM text of each CA in a text. A refusal follows the name of the text, and does not quote it.
    package static func certificates(in text: String) throws(SettingsRefusal) -> [String] {
        guard !text.contains("PRIVATE KEY") else { throw SettingsRefusal("contains a private key") }
        guard text.contains("-----BEGIN CERTIFICATE-----") else {
            throw SettingsRefusal("must be the PEM text of certificates")
        }
        guard text.utf8.count <= maximumAuthorityBytes else {
            throw SettingsRefusal("exceeds \(maximumAuthorityBytes >> 10) KB: give only the CAs of these servers")
        }
        do throws(TLSError) {
            return try TLSContext.client(trusting: .text(text), certificate: nil, key: nil).authorities.map(\.pem)
        } catch {
            throw SettingsRefusal("cannot be used: \(error)")
        }
    }
}
