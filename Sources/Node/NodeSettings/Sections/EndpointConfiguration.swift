import AccessPolicy
import Authorization
import HTTPTargets
import TLS

extension NodeConfiguration {
    /// How the node calls HTTP endpoints that accounts choose.
    package struct Endpoints: Sendable {
        /// Networks that may be reached although they are private, and over plain HTTP.
        package var allowedNetworks: [AddressRange] = []
        package var limits: DestinationLimits = DestinationLimits()
        /// PEM file of the authorities to trust; nil for the system's.
        package var authorities: String?
        /// Encrypts the secrets of connections; without it, accounts can have none.
        package var sealing: SealingKey?
    }
}

/// Reads the section `endpoints`.
enum EndpointReader {
    /// - Parameters:
    ///   - root: the whole file.
    ///   - identities: the identity file, whose sealing key is used unless the section has its own.
    ///   - environment: the environment variables.
    /// - Returns: the settings; those with a mistake have their defaults.
    static func read(
        _ root: ConfigurationReader,
        _ identities: NodeConfiguration.Identities?,
        _ environment: [String: String]
    ) -> NodeConfiguration.Endpoints {
        var endpoints = NodeConfiguration.Endpoints()
        // A key that cannot be read is a mistake of the section `identities`, which says so.
        endpoints.sealing = try? SealingKey(
            file: identities?.sealingKeyFile,
            variable: identities?.sealingKeyVariable,
            environment: environment
        )
        guard let reader = root.nested("endpoints") else { return endpoints }
        endpoints.allowedNetworks = allowedNetworks(reader)
        endpoints.limits = limits(reader)
        endpoints.authorities = reader.file("authorities")
        do throws(TLSError) {
            // As the node makes its client. Without authorities it starts, and calls nobody over HTTP.
            if let file = endpoints.authorities {
                _ = try TLSContext(role: .client, configuration: .web(authorityFile: file))
            }
        } catch {
            let text = "cannot be used, so that the node calls no HTTP endpoint: \(error)"
            reader.warn(text, at: reader.value("authorities"), key: "authorities")
        }
        let file = reader.path("sealingKeyFile")
        let variable = reader.string("sealingKeyEnvironment")
        if file != nil, variable != nil {
            reader.note("may have only one of sealingKeyFile and sealingKeyEnvironment")
        } else if file != nil || variable != nil {
            if let file { reader.warnOfReaders(file, key: "sealingKeyFile") }
            do {
                endpoints.sealing = try SealingKey(file: file, variable: variable, environment: environment)
            } catch {
                reader.note("\(error)", key: file == nil ? "sealingKeyEnvironment" : "sealingKeyFile")
            }
        }
        reader.finish()
        return endpoints
    }

    /// Reads the keys that a cell shares from its copy of the file.
    static func readShared(_ root: ConfigurationReader, into endpoints: inout NodeConfiguration.Endpoints) {
        let reader: ConfigurationReader? = root.nested("endpoints")
        endpoints.allowedNetworks = reader.map(allowedNetworks) ?? []
        endpoints.limits = reader.map(limits) ?? DestinationLimits()
        reader?.finish()
    }

    static func limits(_ reader: ConfigurationReader) -> DestinationLimits {
        var limits: DestinationLimits = DestinationLimits()
        let timeouts: ClosedRange<Int> =
            DestinationSettings.defaultTimeoutSeconds...DestinationSettings.timeoutRange.upperBound
        if let seconds: Int = reader.integer("maximumTimeoutSeconds", in: timeouts) {
            limits.maximumTimeoutSeconds = seconds
        }
        limits.maximumConcurrency = reader.integer("maximumConcurrency", in: DestinationSettings.concurrencyRange)
        return limits
    }

    static func allowedNetworks(_ reader: ConfigurationReader) -> [AddressRange] {
        reader.items("allowedNetworks").compactMap { item in
            if let network = AddressGuard.network(item.text) { return network }
            let complaint = "must be networks like 10.0.0.0/8 or fd00::/8, not '\(item.text)'"
            reader.note(complaint, at: item.node, key: "allowedNetworks")
            return nil
        }
    }
}
