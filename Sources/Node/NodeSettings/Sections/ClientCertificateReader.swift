import Authorization
import TLS
import Transport

extension ConfigurationReader {
    /// A list of names in client certificates; empty when the key is absent.
    func certificateNames(_ key: String) -> [String] {
        let names = items(key)
        for name in names where !name.text.isCertificateName {
            let rule = "must be URIs, or DNS names in lower case, that certificates contain, not '\(name.text)'"
            note(rule, at: name.node, key: key)
        }
        return names.map(\.text)
    }
}

extension String {
    fileprivate var isCertificateName: Bool {
        guard !isEmpty, utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else { return false }
        return contains(":") || self == lowercased()
    }
}

extension ListenerCheck {
    /// Finds listeners with the same address, and client certificates that have no effect: without a user who has one, or without a
    /// listener that asks for them.
    static func run(_ configuration: NodeConfiguration, _ reader: ConfigurationReader) {
        ListenerCheck(configuration).note(reader)
        if configuration.monitoring?.tls?.asksClients == true {
            let text = "cannot have tls.clientAuthorities, because it authenticates nobody"
            reader.note(text, at: reader.value("monitoring"), key: "monitoring")
        }
        if configuration.webhooks.listener?.tls?.asksClients == true {
            let text = "cannot have tls.clientAuthorities, because sources authenticate by their secrets"
            reader.note(text, at: reader.value("webhooks"), key: "webhooks")
        }
        let hasCertificates = configuration.adminAccess.users?.contains { !$0.certificates.isEmpty } == true
        if hasCertificates != (configuration.admin?.tls?.asksClients == true) {
            let text =
                hasCertificates
                ? "needs tls.clientAuthorities, because a user has certificates"
                : "cannot have tls.clientAuthorities unless one of its users has certificates"
            reader.note(text, at: reader.value("admin"), key: "admin", unless: ["admin"])
        }
        let users = configuration.accounts.flatMap(\.principals).filter { !$0.certificates.isEmpty }
        if let user = users.first, !configuration.listeners.contains(where: { $0.tls?.asksClients == true }) {
            let text = "gives certificates to \(user.declaration.name), but no listener has tls.clientAuthorities"
            reader.warn(text, at: reader.value("accounts"), key: "accounts")
        }
    }
}

extension TLSConfiguration {
    /// Whether clients may show a certificate.
    fileprivate var asksClients: Bool { peerVerification != .none }
}
