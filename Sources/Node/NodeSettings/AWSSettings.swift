import Foundation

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

        package init(profile: String? = nil, region: String? = nil, endpoint: String? = nil, authority: String? = nil) {
            self.profile = profile
            self.region = region
            self.endpoint = endpoint
            self.authority = authority
        }
    }

    package var accessKeyID: String
    package var secret: String
    package var sessionToken: String?
    package var region: String
    package var endpoint: String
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

        // A profile on the command line goes before the variables, as with the `aws` command.
        if choice.profile == nil, let id = variable("AWS_ACCESS_KEY_ID") {
            guard let secret = variable("AWS_SECRET_ACCESS_KEY") else { throw Self.noCredentials }
            (accessKeyID, self.secret) = (id, secret)
            sessionToken = variable("AWS_SECURITY_TOKEN") ?? variable("AWS_SESSION_TOKEN")
        } else {
            let key = try Self.key(of: name, credentials.section(name) ?? [:], config.profile(name) ?? [:])
            (accessKeyID, secret, sessionToken) = (key.id, key.secret, key.sessionToken)
        }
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
        authority = choice.authority ?? variable("AWS_CA_BUNDLE") ?? values["ca_bundle"]
    }

    static func text(_ path: String) throws -> String? {
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        do {
            return try TextFile.read(path)
        } catch {
            throw Missing(description: "\(path) cannot be read: \(error)")
        }
    }

    private static let noCredentials: Missing = Missing(
        description:
            "Unable to locate credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a --profile"
    )

    /// The access key of a profile. All its parts come from one file.
    private static func key(of profile: String, _ credentials: ProfileFile.Values, _ config: ProfileFile.Values) throws
        -> ProfileFile.AccessKey
    {
        let id = "aws_access_key_id"
        // With these, botocore would sign as somebody else than the profile's own key.
        let sources = ["role_arn", "sso_role_name"] + (credentials[id] == nil ? ["credential_process"] : [])
        if let source = sources.first(where: { credentials[$0] != nil || config[$0] != nil }) {
            let advice = "use a profile with an access key"
            throw Missing(description: "The profile (\(profile)) has \(source), which is not supported: \(advice)")
        }
        guard let values = [credentials, config].first(where: { $0[id] != nil }) else { throw noCredentials }
        guard let key = ProfileFile.AccessKey(values) else {
            let advice = "it needs \(id) and aws_secret_access_key in the same file, with no indented line after them"
            throw Missing(description: "Partial credentials found in the profile (\(profile)): \(advice)")
        }
        return key
    }

    /// Replaces `$NAME`, `${NAME}` and a leading `~/`.
    private static func expanded(_ path: String, _ environment: [String: String]) -> String {
        let path = path.replacing(#/\$(?:(\w+)|\{([^}]*)\})/#) { match in
            environment[String(match.1 ?? match.2 ?? "")] ?? String(match.0)
        }
        return path.hasPrefix("~/") ? (environment["HOME"] ?? NSHomeDirectory()) + path.dropFirst() : path
    }
}
