import SansIO
import TLS
import Transport

/// Reads a listener of the API, or that of health and metrics.
enum ListenerReader {
    static let plainKey: String = "plainHTTP"

    /// Beyond loopback, a listener that `carriesSecrets` needs TLS or a setting that does without.
    static func listener(_ reader: ConfigurationReader, carriesSecrets: Bool = true) -> NodeConfiguration.Listener? {
        let host = reader.host("host") ?? "127.0.0.1"
        let port = reader.integer("port", in: 0...65_535)
        if port == nil { reader.miss("port") }
        let tls = reader.nested("tls").flatMap { Self.tls($0) }
        let proxies: TrustedProxies? = reader.nested("trustedProxies").flatMap { TrustedProxyReader.read($0) }
        if carriesSecrets { checkTransport(of: host, reader) }
        reader.finish()
        var listener: NodeConfiguration.Listener? = port.map {
            NodeConfiguration.Listener(host: host, port: $0, tls: tls)
        }
        listener?.trustedProxies = proxies
        return listener
    }

    private static func checkTransport(of host: String, _ reader: ConfigurationReader) {
        let (isPlain, hasTLS) = (reader.bool(plainKey) ?? false, reader.has("tls"))
        if isPlain, hasTLS { reader.note("cannot be combined with tls", key: plainKey) }
        guard !isPlain, !hasTLS, !HostCheck.isLoopback(host) else { return }
        reader.note(
            "is missing, so \(host) would serve plain HTTP to the network: add tls, use the host 127.0.0.1, "
                + "or set \(plainKey): true if the network is protected otherwise",
            at: reader.value("host"),
            key: "tls",
            unless: ["tls", plainKey].map(reader.name)
        )
    }

    /// Reads the listener of health and metrics, which must only get past the header of the PROXY protocol.
    static func monitoring(_ reader: ConfigurationReader) -> NodeConfiguration.Listener? {
        let found: NodeConfiguration.Listener? = listener(reader, carriesSecrets: false)
        if found?.trustedProxies?.usesHeaders == true {
            reader.note("can use only proxy-protocol here: no route depends on the client", key: "trustedProxies")
        }
        return found
    }

    private static func tls(_ reader: ConfigurationReader) -> TLSConfiguration? {
        let certificate = reader.file("certificate", isRequired: true)
        let key = reader.file("key", isRequired: true)
        let authorities = reader.file("clientAuthorities")
        let lists = reader.files("clientRevocationLists")
        if authorities == nil, !lists.isEmpty {
            reader.note(
                "needs clientAuthorities",
                key: "clientRevocationLists",
                unless: [reader.name("clientAuthorities")]
            )
        }
        reader.finish()
        guard let certificate, let key else { return nil }
        reader.warnOfReaders(key, key: "key")
        var tls = TLSConfiguration(certificateChainFile: certificate, privateKeyFile: key)
        if let authorities {
            tls.peerVerification = .optional(caFile: authorities)
            tls.revocationListFiles = lists
        }
        check(tls, reader)
        return tls
    }

    /// Loads the files as the listener does.
    private static func check(_ tls: TLSConfiguration, _ reader: ConfigurationReader) {
        var certificates = ListenerCertificates()
        do {
            _ = try certificates.context(for: tls)
        } catch {
            let files = tls.certificateFiles
            let key = CertificateKeys(authorities: "clientAuthorities", lists: "clientRevocationLists").key(
                of: error,
                files
            )
            return reader.note("cannot be used: \(error)", at: reader.value(key), key: key)
        }
        let chain = certificates.stores.first?.ownChain ?? []
        for (place, certificate) in chain.enumerated() {
            if certificate.notAfter < .system {
                let text = "has expired: \(certificate.subject) was valid until \(certificate.notAfter.httpDate)"
                reader.warn(text, at: reader.value("certificate"), key: "certificate")
            }
            if place > 0, chain[place - 1].issuer != certificate.subject {
                let text =
                    "has certificate \(place + 1), which did not issue the one before it; clients may refuse the chain"
                reader.warn(text, at: reader.value("certificate"), key: "certificate")
            }
        }
    }
}

/// The keys of a section that name files of certificates.
struct CertificateKeys {
    var authorities: String
    var lists: String

    /// The key whose file an error is about.
    func key(of error: any Error, _ files: CertificateFiles) -> String {
        let text = "\(error)"
        if text.hasPrefix("private key") { return "key" }
        let named = [
            ("certificate", [files.certificateChainFile ?? ""]), (authorities, files.authorityFiles),
            (lists, files.revocationListFiles), ("key", [files.privateKeyFile ?? ""]),
        ]
        return named.first { $0.1.contains { !$0.isEmpty && text.contains($0) } }?.0 ?? "certificate"
    }
}
