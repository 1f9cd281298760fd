import Foundation
import SansIO

extension NodeConfiguration {
    /// Where the spans of traces go.
    package struct Traces: Sendable {
        /// The request without its body.
        package var request: HTTPClientRequest
        /// The name of the service that the spans have.
        package var service = "busbar"
    }
}

/// Reads the section `traces`.
enum TraceReader {
    private static let path = "/v1/traces"

    /// Nil without the section, or if it has a mistake that leaves something out.
    static func read(_ reader: ConfigurationReader?) -> NodeConfiguration.Traces? {
        guard let reader else { return nil }
        let endpoint = reader.string("endpoint")
        if endpoint == nil { reader.miss("endpoint") }
        let service = reader.string("service")
        var headers = [HTTPField("content-type", "application/json")]
        let names = reader.texts("headerFiles").map(\.key)
        let files = names.isEmpty ? nil : reader.nested("headerFiles")
        for name in names {
            guard HTTPField.isName(name) else {
                reader.note("'\(name.shownKey)' is no name of a header", key: "headerFiles")
                continue
            }
            if let text = files?.secret(file: name, variable: "", [:]) {
                headers.append(HTTPField.written(name, text))
            }
        }
        reader.finish()
        guard let endpoint else { return nil }
        guard let given = HTTPClientRequest(method: "POST", url: endpoint),
            let request = HTTPClientRequest(
                method: "POST",
                url: given.target == "/" ? "\(given.scheme)://\(given.authority)\(path)" : endpoint,
                headers: headers
            )
        else {
            let advice = "; name a file with the value of the header field authorization in headerFiles"
            reader.noteURL("endpoint", like: "http://127.0.0.1:4318", withoutUser: advice)
            return nil
        }
        var traces = NodeConfiguration.Traces(request: request)
        traces.service = service ?? traces.service
        return traces
    }
}
