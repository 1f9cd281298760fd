import ClientCredentials
import EventModel
import Foundation
import NodeSettings
import SansIO

/// A root key in AWS KMS.
struct KMSHolder: RootKeyHolder {
    let settings: RootKeySource.KMS
    let client: HolderClient

    /// Errors with status 400 that pass. Expired credentials are renewed in their file.
    private static let temporary: [String] = ["ThrottlingException", "ExpiredTokenException"]

    func wrap(_ key: [UInt8], context: String) throws(RootKeyFailure) -> (ciphertext: String, rootKey: String) {
        (
            try call("Encrypt", ["Plaintext": .string(Base64.encode(key))], context, result: "CiphertextBlob"),
            settings.arn
        )
    }

    func unwrap(_ ciphertext: String, context: String) throws(RootKeyFailure) -> [UInt8] {
        let plaintext = try call("Decrypt", ["CiphertextBlob": .string(ciphertext)], context, result: "Plaintext")
        return Array(Data(base64Encoded: plaintext) ?? Data())
    }

    private func call(_ operation: String, _ fields: JSONObject, _ context: String, result: String)
        throws(RootKeyFailure) -> String
    {
        var body = fields
        body["KeyId"] = .string(settings.arn)
        body["EncryptionContext"] = .object(["busbar:store-key": .string(context)])
        let response = try client.post(body, to: settings.endpoint + "/", authorities: settings.authorities) {
            request in
            request.headers = [
                HTTPField("content-type", "application/x-amz-json-1.1"),
                HTTPField("x-amz-target", "TrentService.\(operation)"),
            ]
            let own = settings.credentials
            var signer = ClientSigner(region: settings.region, service: "kms")
            signer.sign(
                &request,
                with: ClientKey(id: own.id, secret: own.secret, sessionToken: own.sessionToken),
                at: .system
            )
        }
        if response.status == 200, let value = response.body[result]?.string { return value }
        let code =
            response.body["__type"]?.string?.split(separator: "#").last.map(String.init) ?? "status \(response.status)"
        // The lines after the first can repeat the request, with its session token.
        let message = (response.body["message"] ?? response.body["Message"])?.string?.prefix { !$0.isNewline } ?? ""
        throw RootKeyFailure(
            "KMS responds to \(operation) with \(HolderClient.line("\(code) \(message)"))",
            isTemporary: response.isTemporary || Self.temporary.contains(code)
        )
    }
}
