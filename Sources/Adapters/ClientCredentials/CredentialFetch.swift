import ClientSettings
import Foundation
import SansIO
import TextFiles
import XMLReader

/// Sends a request to STS, and blocks until the response has come.
package typealias STSTransport = @Sendable (HTTPClientRequest) throws -> HTTPResponse

/// Gets a key from a source, through all roles of a chain. It blocks.
struct CredentialFetch {
    private static let withoutEndpoints: [String: String] = ["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"]

    let settings: AWSSettings
    let transport: STSTransport
    let now: () -> Timestamp

    func key(from source: CredentialSource) throws(CredentialFailure) -> FetchedKey {
        switch source {
        case .key(let key): return FetchedKey(key: key)
        case .process(let command): return try CredentialProcess(title: "credential_process").run(command)
        case .awsCommand(let program, let profile):
            let words: [String] = [program, "configure", "export-credentials", "--format", "process"]
            // The login is one at AWS, also if the variables name a node as the endpoint.
            return try CredentialProcess(title: "aws configure export-credentials")
                .run(words + (profile.map { ["--profile=\($0)"] } ?? []), setting: Self.withoutEndpoints)
        case .role(let role, let source):
            let caller = try key(from: source).key
            return try assume(role, [("Action", "AssumeRole"), ("ExternalId", role.externalID)], signedWith: caller)
        case .webIdentity(let role, let file):
            let token: String
            do { token = try SecretFile(file).secret } catch {
                throw CredentialFailure("the web identity token file cannot be read: \(file.unreadable("\(error)"))")
            }
            return try assume(
                role,
                [("Action", "AssumeRoleWithWebIdentity"), ("WebIdentityToken", token)],
                signedWith: nil
            )
        }
    }

    private func assume(_ role: CredentialSource.Role, _ fields: [(String, String?)], signedWith key: ClientKey?)
        throws(CredentialFailure) -> FetchedKey
    {
        let common: [(String, String?)] = [
            ("Version", "2011-06-15"), ("RoleArn", role.arn), ("DurationSeconds", role.seconds.map { "\($0)" }),
            ("RoleSessionName", role.sessionName ?? "busbar-session-\(now().seconds)"),
        ]
        let unreserved = CharacterSet.alphanumerics.union(CharacterSet(charactersIn: "-._~"))
        let form = (fields + common).compactMap { name, value in
            value?.addingPercentEncoding(withAllowedCharacters: unreserved).map { "\(name)=\($0)" }
        }
        guard var request = HTTPClientRequest(method: "POST", url: "\(settings.stsEndpoint)/") else {
            throw CredentialFailure(AWSSettings.wrongEndpoint)
        }
        request.headers = [HTTPField("content-type", "application/x-www-form-urlencoded")]
        request.body = Array(form.joined(separator: "&").utf8)
        if let key {
            var signer = ClientSigner(region: settings.region, service: "sts")
            signer.sign(&request, with: key, at: now())
        }
        let response: HTTPResponse
        do { response = try transport(request) } catch {
            throw CredentialFailure("cannot assume \(role.arn): \(error)", isTemporary: error is HTTPClientFailure)
        }
        let document = XMLReader.XMLElement.document(response.body)
        if response.status == 200, let key = FetchedKey(field: { document.first($0)?.text }) { return key }
        let message = document.first("Message")?.text ?? "status \(response.status); is it the API listener of a node?"
        let code = document.first("Code")?.text ?? ""
        throw CredentialFailure(
            "cannot assume \(role.arn): \(message)",
            isTemporary: response.status >= 500 || code.hasPrefix("Throttling") || code == "IDPCommunicationError"
        )
    }
}
