import Foundation
import TextFiles

/// The access key, region and endpoint of a caller, from the variables and files that AWS's tools use.
package struct AWSSettings: Sendable {
    package struct Missing: Error, CustomStringConvertible {
        package let description: String

        package init(description: String) {
            self.description = description
        }
    }

    /// The message about an endpoint that is no URL. It does not show the endpoint, which may contain a password.
    package static let wrongEndpoint = "the endpoint is no address of a node, which looks like http://127.0.0.1:8080"

    /// What the command line says; nil leaves it to variables and files.
    package struct Choice {
        package var profile: String?
        package var region: String?
        package var endpoint: String?
        package var authority: String?
        /// Whether the `aws` command resolves the logins that need AWS: SSO, MFA and the role of a container.
        package var allowsAWSLogins: Bool = false

        package init(profile: String? = nil, region: String? = nil, endpoint: String? = nil, authority: String? = nil) {
            self.profile = profile
            self.region = region
            self.endpoint = endpoint
            self.authority = authority
        }
    }

    package var source: CredentialSource
    package var region: String
    package var endpoint: String
    /// Where roles are assumed: the same node unless another is configured, and never AWS by default.
    package var stsEndpoint: String
    /// PEM file of the authorities to trust; nil for the system's.
    package var authority: String?
    package var proxy: ProxySettings = ProxySettings()

    /// - Parameters:
    ///   - choice: what the command line says.
    ///   - environment: the variables of the process.
    ///   - service: the service, as in the name of the variable with its endpoint.
    ///   - read: returns the text of a file; nil if there is none.
    /// - Throws: ``Missing`` if something cannot be found, or a file cannot be read.
    package init(
        _ choice: Choice,
        environment: [String: String],
        service: String = "LAMBDA",
        read: (String) throws -> String? = AWSSettings.text
    ) throws {
        let variable = { (name: String) in (environment[name]?.asSecret).flatMap { $0.isEmpty ? nil : $0 } }
        func file(_ name: String, or standard: String) throws -> ProfileFile {
            let path = Self.expanded(variable(name) ?? standard, environment)
            let text = try read(path) ?? ""
            do { return try ProfileFile(text) } catch { throw Missing(description: "\(path) cannot be read: \(error)") }
        }
        let config = try file("AWS_CONFIG_FILE", or: "~/.aws/config")
        let credentials = try file("AWS_SHARED_CREDENTIALS_FILE", or: "~/.aws/credentials")
        let name = choice.profile ?? variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") ?? "default"
        let isNamed = name != "default" || choice.profile != nil
        let sections = [credentials.section(name), config.profile(name)].compactMap { $0 }
        if isNamed, sections.isEmpty {
            throw Missing(description: "The config profile (\(name)) could not be found")
        }
        let values = (sections.last ?? [:]).merging(sections.first ?? [:]) { $1 }

        source = try CredentialChain(config: config, credentials: credentials, variable: variable)
            .source(profile: name, isOnCommandLine: choice.profile != nil, allowsAWSLogins: choice.allowsAWSLogins)
        let region = choice.region ?? variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? values["region"]
        guard let region else { throw Missing(description: "You must specify a region: name one with --region") }
        self.region = region
        let ofService = values["services"].flatMap { config.endpoint(of: service.lowercased(), inServices: $0) }
        let ofProfile = ofService ?? values["endpoint_url"]
        let endpoint =
            choice.endpoint ?? variable("AWS_ENDPOINT_URL_\(service)") ?? variable("AWS_ENDPOINT_URL")
            ?? ofProfile
        guard let endpoint else {
            let way = "name its API listener with --endpoint, for example http://127.0.0.1:8080"
            throw Missing(description: "no node is known: \(way)")
        }
        self.endpoint = endpoint.hasSuffix("/") ? String(endpoint.dropLast()) : endpoint
        let stsOfProfile = values["services"].flatMap { config.endpoint(of: "sts", inServices: $0) }
        let sts = variable("AWS_ENDPOINT_URL_STS") ?? stsOfProfile ?? endpoint
        stsEndpoint = sts.hasSuffix("/") ? String(sts.dropLast()) : sts
        authority = choice.authority ?? variable("AWS_CA_BUNDLE") ?? values["ca_bundle"]
    }

    static func text(_ path: String) throws -> String? {
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        do {
            return try TextFile.read(path, limit: .configuration)
        } catch {
            throw Missing(description: "\(path) cannot be read: \(error)")
        }
    }

    /// Replaces `$NAME`, `${NAME}` and a leading `~/`.
    private static func expanded(_ path: String, _ environment: [String: String]) -> String {
        let path = path.replacing(#/\$(?:(\w+)|\{([^}]*)\})/#) { match in
            environment[String(match.1 ?? match.2 ?? "")] ?? String(match.0)
        }
        return path.hasPrefix("~/") ? (environment["HOME"] ?? NSHomeDirectory()) + path.dropFirst() : path
    }
}
