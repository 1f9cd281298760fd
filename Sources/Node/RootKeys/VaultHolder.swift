import EventModel
import Foundation
import NodeSettings
import SansIO

/// A root key in the transit engine of Vault or OpenBao.
final class VaultHolder: RootKeyHolder {
    private let settings: RootKeySource.Vault
    private let client: HolderClient
    /// The token of the last login. It is used until it is refused.
    private var token: String?

    init(_ settings: RootKeySource.Vault, client: HolderClient) { (self.settings, self.client) = (settings, client) }

    func wrap(_ key: [UInt8], context: String) throws(RootKeyFailure) -> (ciphertext: String, rootKey: String) {
        let response = try call("encrypt", ["plaintext": .string(Base64.encode(key))], context)
        let ciphertext = try field("data", "ciphertext", of: response)
        let version = ciphertext.split(separator: ":").dropFirst().first?.prefix(12) ?? "?"
        return (ciphertext, "\(settings.mount)/\(settings.key) (\(version)) at \(settings.url)")
    }

    func unwrap(_ ciphertext: String, context: String) throws(RootKeyFailure) -> [UInt8] {
        let response = try call("decrypt", ["ciphertext": .string(ciphertext)], context)
        return Array(Data(base64Encoded: try field("data", "plaintext", of: response)) ?? Data())
    }

    private func call(_ operation: String, _ fields: JSONObject, _ context: String) throws(RootKeyFailure)
        -> HolderClient.Response
    {
        let path = "\(settings.mount)/\(operation)/\(settings.key)"
        var body = fields
        body["associated_data"] = .string(Base64.encode(Array(context.utf8)))
        if let token {
            let response = try post(body, to: path, token: token)
            // An expired token gets the same response as a missing permission.
            guard response.status == 403 else { return response }
        }
        return try post(body, to: path, token: try logIn())
    }

    private func logIn() throws(RootKeyFailure) -> String {
        token = nil
        let response: HolderClient.Response
        switch settings.login {
        case .token(let file): return try secret(in: file)
        case .appRole(let mount, let role, let file):
            response = try post(
                ["role_id": .string(role), "secret_id": .string(try secret(in: file))],
                to: "auth/\(mount)/login"
            )
        case .kubernetes(let mount, let role, let file):
            response = try post(
                ["role": .string(role), "jwt": .string(try secret(in: file))],
                to: "auth/\(mount)/login"
            )
        }
        let issued = try field("auth", "client_token", of: response, to: "the login")
        token = issued
        return issued
    }

    private func secret(in file: String) throws(RootKeyFailure) -> String {
        let text: String
        do { text = try TextFile.read(file).asSecret } catch { throw RootKeyFailure("\(file): \(error)") }
        guard Self.isToken(text) else { throw RootKeyFailure("\(file) does not contain one token") }
        return text
    }

    private func post(_ body: JSONObject, to path: String, token: String? = nil) throws(RootKeyFailure)
        -> HolderClient.Response
    {
        try client.post(body, to: "\(settings.url)/v1/\(path)", authorities: settings.authorities) { request in
            request.headers = [HTTPField("content-type", "application/json"), HTTPField("x-vault-request", "true")]
            if let token { request.headers.append(HTTPField("x-vault-token", token)) }
            if let namespace = settings.namespace { request.headers.append(HTTPField("x-vault-namespace", namespace)) }
        }
    }

    private func field(
        _ section: String,
        _ name: String,
        of response: HolderClient.Response,
        to request: String = "the use of the key"
    )
        throws(RootKeyFailure) -> String
    {
        if response.status == 200, let value = response.body[section]?.object?[name]?.string, Self.isToken(value) {
            return value
        }
        let errors = response.body["errors"]?.array?.compactMap(\.string).joined(separator: "; ") ?? "no \(name)"
        throw RootKeyFailure(
            "\(settings.url) responds to \(request) with status \(response.status): \(HolderClient.line(errors))",
            isTemporary: response.isTemporary
        )
    }

    private static func isToken(_ text: String) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }
}
