import ArgumentParser
import ClientCredentials
import EventModel
import Foundation
import NodeSettings
import SansIO

/// Calls the API server of Kubernetes as the service account of this pod.
struct KubernetesClient {
    /// A later attempt may succeed.
    struct Delay: Error, CustomStringConvertible {
        let description: String
    }

    struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    let namespace: String
    private let server: String
    /// Has the files `token`, `ca.crt` and `namespace`.
    private let folder: String

    init(folder: String, environment: [String: String] = ProcessInfo.processInfo.environment) throws {
        guard let host = environment["KUBERNETES_SERVICE_HOST"], let port = environment["KUBERNETES_SERVICE_PORT"]
        else {
            throw ValidationError(
                "This command runs in a pod: KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set."
            )
        }
        server = "https://\(host.contains(":") ? "[\(host)]" : host):\(port)"
        self.folder = folder
        namespace = try Self.read("\(folder)/namespace")
    }

    /// Nil if the object does not exist. The body of a `PATCH` is a merge patch.
    @discardableResult
    func call(_ method: String, _ path: String, _ body: JSONObject? = nil) throws -> JSONObject? {
        // The kubelet replaces the token before it expires.
        var headers: [HTTPField] = [HTTPField("authorization", "Bearer \(try Self.read("\(folder)/token"))")]
        if body != nil {
            headers.append(
                HTTPField("content-type", method == "PATCH" ? "application/merge-patch+json" : "application/json")
            )
        }
        let bytes: [UInt8] = body.map { JSONValue.object($0).bytes } ?? []
        guard let request = HTTPClientRequest(method: method, url: server + path, headers: headers, body: bytes) else {
            throw Refusal(description: "\(server)\(path) is no address for a request")
        }
        let response: HTTPResponse
        do {
            response = try SecureRequest.send(request, authority: "\(folder)/ca.crt", timeout: .seconds(30))
        } catch {
            throw Delay(description: "\(server): \(error)")
        }
        let object: JSONObject? = JSONObject(untrusted: response.body)
        if response.status == 404 { return nil }
        if (200..<300).contains(response.status), let object { return object }
        let text: String = "\(method) \(path): \(object?["message"]?.string ?? "status \(response.status)")"
        if [409, 429].contains(response.status) || response.status >= 500 { throw Delay(description: text) }
        throw Refusal(description: text)
    }

    private static func read(_ file: String) throws -> String {
        do { return try TextFile.read(file, limit: .document).trimmingCharacters(in: .whitespacesAndNewlines) } catch {
            throw Refusal(description: "\(file) cannot be read: \(error)")
        }
    }
}
