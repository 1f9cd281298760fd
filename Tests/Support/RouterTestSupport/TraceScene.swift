import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO

/// The spans that a tracer has ended.
final class Spans {
    var all: [Span] = []

    func named(_ name: String) -> [Span] { all.filter { $0.name == name } }
}

extension RouterScene {
    static let traceparent = "00-5759e988bd862e3fe1be46a994272793-53995c3f42cd8ad8-01"

    func trace() -> Spans {
        let spans = Spans()
        let tracer = Tracer(seed: 1, time: { [shard] in shard.now.milliseconds * 1_000_000 }) {
            spans.all.append($0)
        }
        use { $0.tracer = tracer }
        return spans
    }

    func put(traceparent: String?) {
        let header = traceparent.flatMap { TraceContext(traceparent: $0)?.header }
        let entry = PutEventsEntry(source: "shop", detailType: "T", detail: Array("{}".utf8), traceHeader: header)
        let arn = "arn:aws:iam::\(RouterScene.a):root"
        let putter = EventPutter(account: RouterScene.a, arn: arn, region: "us-east-1", now: shard.now)
        router.putEvents([entry], by: putter) { _ in }
        shard.run()
    }
}
