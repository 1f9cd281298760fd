import Arrivals
import Router
import Testing

struct EventHeadReaderTests {
    @Test func eachEventGetsItsOwnHeadAfterAnyOther() throws {
        let bus = "arn:aws:events:us-east-1:111122223333:event-bus/a"
        let heads: [([String], String)] = [
            ([], ""), ([], "Root=1"), ([bus], ""), ([bus], "Root=1"), ([bus], "Root=2"), ([bus, bus], ""),
            ([bus.dropLast() + "b"], ""), (["b" + bus.dropFirst()], ""), (["a"], ""),
        ]
        let events = heads.flatMap { hops, trace in
            ["", "{}"].map { StoredEvent(hops: hops, traceHeader: trace, envelope: Array($0.utf8)) }
        }
        var reader = EventHeadReader()
        for earlier in events {
            for event in events {
                _ = reader.head(of: earlier.encoded)
                let read = reader.head(of: event.encoded)
                let head = try #require(read)
                let envelope = Array(event.encoded[head.end...])
                #expect(StoredEvent(hops: head.hops, traceHeader: head.traceHeader, envelope: envelope) == event)
            }
        }
    }

    @Test func aTruncatedHeadIsRefusedAfterTheWholeOne() {
        let whole = StoredEvent(hops: ["first", "second"], envelope: []).encoded
        var reader = EventHeadReader()
        let readable = (0...whole.count).filter { length in
            _ = reader.head(of: whole)
            return reader.head(of: Array(whole.prefix(length))) != nil
        }
        #expect(readable == [whole.count])
    }
}
