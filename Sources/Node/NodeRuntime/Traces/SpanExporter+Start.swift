import EventModel
import Glibc
import HTTPTargets
import Logging
import NIOCore
import NodeSettings
import Router
import SansIO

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
