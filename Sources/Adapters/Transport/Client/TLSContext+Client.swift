import TLS

extension TLSContext {
    /// A context for these URLs. If none needs TLS, no authorities are needed either: small containers have none.
    package static func forClient(of urls: [String], authority: String? = nil) throws -> TLSContext {
        let isPlain = urls.allSatisfy { $0.lowercased().hasPrefix("http://") }
        let plain = TLSConfiguration(certificateChainFile: nil, privateKeyFile: nil)
        return try TLSContext(role: .client, configuration: isPlain ? plain : .web(authorityFile: authority))
    }
}
