import EventModel
import Foundation
import HTTPTargets
import SansIO

extension NodeConfiguration {
    /// Where services of an account are that this cell does not have: at AWS, or at something with AWS's interface.
    package struct Service: Equatable, Sendable, CustomStringConvertible {
        package struct Credentials: Equatable, Sendable, CustomStringConvertible {
            package var id: String
            package var secret: String
            package var sessionToken: String?
            /// The file that all of it comes from; nil if the configuration has the id.
            package var place: CredentialsPlace?

            /// Without the secrets, because a description may get into a log.
            package var description: String { id }
        }

        package var account: AccountID
        package var services: [String]
        /// Empty for all regions.
        package var regions: [String] = []
        package var endpoint: String
        /// The accounts whose rules may use the entry.
        package var usedBy: [AccountID]
        package var credentials: Credentials

        /// Without the credentials, because a description may get into a log.
        package var description: String { "\(services.joined(separator: ", ")) of account \(account) at \(endpoint)" }
    }
}

/// Reads an entry of the section `services`.
enum ServiceReader {
    /// - Returns: the entry; nil if it has a mistake that leaves something out.
    static func service(
        _ reader: ConfigurationReader,
        _ environment: [String: String]
    ) -> NodeConfiguration.Service? {
        service(reader) { $0.nested("key").flatMap { readCredentials($0, environment) } }
    }

    /// Reads an entry whose credentials come from `key`.
    static func service(
        _ reader: ConfigurationReader,
        key: (ConfigurationReader) -> NodeConfiguration.Service.Credentials?
    ) -> NodeConfiguration.Service? {
        let account = reader.account("account")
        let services = reader.items("services")
        if services.isEmpty { reader.miss("services", "is missing: some of \(names)") }
        for name in services where !ServiceDirectory.names.contains(name.text) {
            let closest = Suggestion.closest(to: name.text, among: ServiceDirectory.names)
            let hint = closest.map { "; did you mean '\($0)'?" } ?? ""
            reader.note("must be some of \(names), not '\(name.text)'\(hint)", at: name.node, key: "services")
        }
        let regions = reader.regions("regions")
        let users = reader.items("usedBy")
        for user in users where AccountID(user.text) == nil {
            let complaint = "must be accounts of twelve digits, in quotes, not '\(user.text)'"
            reader.note(complaint, at: user.node, key: "usedBy")
        }
        let endpoint = readEndpoint(reader)
        let credentials = key(reader)
        if credentials == nil { reader.miss("key", "is missing: the access key that signs the requests") }
        reader.finish()
        guard let account, let endpoint, let credentials else { return nil }
        return NodeConfiguration.Service(
            account: account,
            services: services.map(\.text),
            regions: regions,
            endpoint: endpoint,
            usedBy: users.isEmpty ? [account] : users.compactMap { AccountID($0.text) },
            credentials: credentials
        )
    }

    private static var names: String { ServiceDirectory.names.joined(separator: ", ") }

    private static func readEndpoint(_ reader: ConfigurationReader) -> String? {
        guard let text = reader.string("endpoint") else {
            reader.miss("endpoint")
            return nil
        }
        let example = ServiceEndpoint.url(text, service: "sns", region: "us-east-1")
        guard !example.contains("?"), !example.contains("{"), HTTPClientRequest(method: "POST", url: example) != nil
        else {
            let examples = "https://{service}.{region}.amazonaws.com or http://127.0.0.1:5000"
            reader.noteURL("endpoint", like: examples)
            return nil
        }
        return text
    }

    static func readCredentials(
        _ reader: ConfigurationReader,
        _ environment: [String: String]
    ) -> NodeConfiguration.Service.Credentials? {
        if let file = reader.path("credentialsFile") {
            let place = NodeConfiguration.Service.CredentialsPlace(
                file: file,
                profile: reader.string("profile") ?? "default"
            )
            reader.warnOfReaders(file, key: "credentialsFile")
            let others = ["id", "secretFile", "secretEnvironment", "sessionTokenFile", "sessionTokenEnvironment"]
            for name in others where reader.has(name) { reader.note("cannot stand beside credentialsFile", key: name) }
            reader.finish()
            switch place.read() {
            case .success(let credentials): return credentials
            case .failure(let missing): reader.note(missing.text, key: "credentialsFile")
            }
            return nil
        }
        let id = reader.string("id")
        if id == nil { reader.miss("id", unless: [reader.name("credentialsFile")]) }
        let secret = readSecret("secret", reader, environment)
        if secret == nil {
            let places = ["secretFile", "secretEnvironment", "credentialsFile"].map(reader.name)
            reader.note("needs secretFile or secretEnvironment", unless: places)
        }
        let token = readSecret("sessionToken", reader, environment)
        reader.finish()
        guard let id, let secret else { return nil }
        return NodeConfiguration.Service.Credentials(id: id, secret: secret, sessionToken: token)
    }

    /// A secret from the file or the environment variable that a key names.
    private static func readSecret(
        _ name: String,
        _ reader: ConfigurationReader,
        _ environment: [String: String]
    ) -> String? {
        let (fileKey, variableKey) = ("\(name)File", "\(name)Environment")
        guard !reader.has(fileKey) || !reader.has(variableKey) else {
            reader.note("may have only one of \(fileKey) and \(variableKey)", key: fileKey)
            return nil
        }
        return reader.secret(file: fileKey, variable: variableKey, environment)
    }
}

extension NodeConfiguration.Service.Credentials {
    /// For a service of the cell whose key this member lacks. Its deliveries wait.
    static let missing = Self(id: "", secret: "")
}
