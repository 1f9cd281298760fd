import Foundation
import Glibc
import Logging
import NIOCore
import Router
import SansIO

extension NodeConfiguration {
    /// Where the spans of traces go.
    struct Traces: Sendable {
        /// The request without its body.
        var request: HTTPClientRequest
        /// The name of the service that the spans have.
        var service = "busbar"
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

extension SpanExporter {
    /// Lets a router make spans and sends them; nil if the configuration names no collector.
    static func start(
        _ configuration: NodeConfiguration,
        for router: EventRouter,
        eventLoop: any EventLoop,
        log: Logger
    ) -> SpanExporter? {
        guard let traces = configuration.traces, let client = router.clients?.configured else { return nil }
        let exporter = SpanExporter(
            traces.request,
            SpanResource(service: traces.service, cell: configuration.cell, node: configuration.node),
            client: client,
            clock: router.clock,
            side: SideWork(eventLoop: eventLoop),
            log: log
        )
        router.tracer = Tracer(seed: .random(in: .min ... .max), time: now) { exporter.take($0) }
        return exporter
    }

    /// Nanoseconds since 1970.
    private static func now() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
