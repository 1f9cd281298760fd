import Foundation
import JSONRecords
import SansIO
import Testing

/// Earlier releases use Foundation's coders, so those are the reference.
@Suite struct JSONRecordTests {
    enum Order: Codable, Equatable {
        case plain
        case wrapped(String)
        case labelled(cell: String, force: Bool?)
    }

    enum Kind: String, Codable { case disk, queue }

    struct Sample: JSONRecord, Equatable {
        var text = "a/\"b\"\\ \n\t\u{1} é😀"
        var large = UInt64.max
        var negative = Int64.min
        var port: UInt16? = 7401
        var absent: String?
        var fraction = [0.25, 3, -1.5]
        var flag = true
        var kind = Kind.queue
        var orders: [Order] = [.plain, .wrapped("x"), .labelled(cell: "east", force: nil)]
        var byName: [String: [Int?]] = ["b": [1, nil], "a": [], "B": [2], "a10": [], "a9": []]
        var byNumber: [Int: String] = [2: "two"]
        var byID: [UInt64: Bool] = [7: false]
        var empty: [String: String] = [:]
    }

    static func reference(_ value: Sample) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return [UInt8](try encoder.encode(value))
    }

    @Test func writesWhatFoundationWrites() throws {
        let expected = String(decoding: try Self.reference(Sample()), as: UTF8.self)
        #expect(String(decoding: Sample().jsonBytes, as: UTF8.self) == expected)
    }

    @Test func readsWhatFoundationWrites() throws {
        #expect(Sample(json: try Self.reference(Sample())) == Sample())
        #expect(Sample(json: [UInt8](try JSONEncoder().encode(Sample()))) == Sample())
    }

    struct Small: JSONRecord, Equatable {
        var port: UInt16
        var names: [String]?
    }

    @Test(arguments: [
        #"{"port":1}"#, #"{"port":1,"names":null,"later":{"a":[1]}}"#, #"{"port":1e2}"#, #"{"port":2.0}"#,
        #"{"port":1,"port":2}"#, #"{"port":65536}"#, #"{"port":-1}"#, #"{"port":1.5}"#, #"{"port":"1"}"#,
        #"{"port":null}"#, #"{"port":true}"#, #"{"port":1,"names":[1]}"#, #"{"port":1,"names":{}}"#, "{}", "[]", "",
        #"{"port":1"#, #"{"port":1e999}"#,
    ])
    func acceptsAndRefusesAsFoundationDoes(text: String) {
        #expect(Small(json: Array(text.utf8)) == (try? JSONDecoder().decode(Small.self, from: Data(text.utf8))))
    }

    @Test func whatItReadsFromMutatedTextSurvivesARoundTrip() {
        var random = SeededGenerator(seed: 1)
        var accepted = 0
        for _ in 0..<500 {
            var bytes = Sample().jsonBytes
            bytes[Int.random(in: bytes.indices, using: &random)] = .random(in: 32...126, using: &random)
            guard let value = Sample(untrustedJSON: bytes) else { continue }
            accepted += 1
            #expect(Sample(json: value.jsonBytes) == value)
        }
        #expect((1..<500).contains(accepted))
    }
}
