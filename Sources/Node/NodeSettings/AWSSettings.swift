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
        let home = variable("HOME") ?? ""
        let config = Self.sections(try read(variable("AWS_CONFIG_FILE") ?? "\(home)/.aws/config"))
        let credentials = Self.sections(
            try read(variable("AWS_SHARED_CREDENTIALS_FILE") ?? "\(home)/.aws/credentials")
        )
        let name = choice.profile ?? variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") ?? "default"
        let isNamed = name != "default" || choice.profile != nil
        let general = config[name == "default" ? "default" : "profile \(name)"]
        if isNamed, general == nil, credentials[name] == nil {
            throw Missing(description: "The config profile (\(name)) could not be found")
        }
        // Keys stand in either file; those of the credentials file count first.
        let values = (general ?? [:]).merging(credentials[name] ?? [:]) { $1 }

        // A profile on the command line goes before the variables, as with the `aws` command.
        let isFromVariables = choice.profile == nil && variable("AWS_ACCESS_KEY_ID") != nil
        let id = isFromVariables ? variable("AWS_ACCESS_KEY_ID") : values["aws_access_key_id"]
        let secret = isFromVariables ? variable("AWS_SECRET_ACCESS_KEY") : values["aws_secret_access_key"]
        guard let id, let secret else {
            let ways = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a --profile"
            throw Missing(description: "Unable to locate credentials: \(ways)")
        }
        accessKeyID = id
        self.secret = secret
        sessionToken = isFromVariables ? variable("AWS_SESSION_TOKEN") : values["aws_session_token"]
        let region = choice.region ?? variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? values["region"]
        guard let region else { throw Missing(description: "You must specify a region: name one with --region") }
        self.region = region
        let endpoint =
            choice.endpoint ?? variable("AWS_ENDPOINT_URL_\(service)") ?? variable("AWS_ENDPOINT_URL")
            ?? values["endpoint_url"]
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

    /// The sections of a file with their values. Nested values, which are indented, are left out.
    static func sections(_ text: String?) -> [String: [String: String]] {
        var sections: [String: [String: String]] = [:]
        var name: String?
        for line in (text ?? "").split(whereSeparator: \.isNewline) {
            guard let first = line.first, !"#; \t".contains(first) else { continue }
            let trimmed = line.trimmingCharacters(in: .whitespaces)
            if trimmed.hasPrefix("["), trimmed.hasSuffix("]") {
                let words = trimmed.dropFirst().dropLast().split(separator: " ")
                name = words.joined(separator: " ")
                if let name, sections[name] == nil { sections[name] = [:] }
            } else if let name, let equals = trimmed.firstIndex(of: "=") {
                let key = trimmed[..<equals].trimmingCharacters(in: .whitespaces)
                let value = trimmed[trimmed.index(after: equals)...].trimmingCharacters(in: .whitespaces)
                sections[name]?[key] = value
            }
        }
        return sections
    }
}
