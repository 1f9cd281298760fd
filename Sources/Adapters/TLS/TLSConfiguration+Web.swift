extension TLSConfiguration {
    /// The configuration for a client of web servers: TLS 1.2 or newer, HTTP/2 before HTTP/1.1, and verified servers.
    ///
    /// - Parameter authorityFile: PEM file of the authorities to trust; nil for the system's, which may be none.
    /// - Returns: the configuration.
    public static func web(authorityFile: String? = nil) -> TLSConfiguration {
        if let authorityFile { return web(files: [authorityFile], directories: []) }
        let system: SystemAuthorities = .current
        return web(files: system.file.map { [$0] } ?? [], directories: system.directories)
    }

    /// The same with these CAs. Without any, every server is refused.
    package static func web(files: [String], directories: [String]) -> TLSConfiguration {
        var configuration = TLSConfiguration(
            certificateChainFile: nil,
            privateKeyFile: nil,
            peerVerification: .required(caFiles: files)
        )
        configuration.policy.isForWebServers = true
        configuration.policy.authorityDirectories = directories
        return configuration
    }
}
