import EventModel
import Foundation
import SansIO
import Testing

@testable import Expressions

/// Runs the language's own cases. `BUSBAR_JSONATA_CASES` is the folder `test/test-suite` of jsonata-js, with `groups` and `datasets`.
@Suite struct OfficialCaseTests {
    private static let folder = ProcessInfo.processInfo.environment["BUSBAR_JSONATA_CASES"]
    /// The reference of expressions states these differences.
    private static let differences = [
        "partial-application/case003.json": "T1005", "token-conversion/case002.json": "S0213",
        "tail-recursion/case002.json": "a value",
    ]

    private func read(_ path: String) throws -> [UInt8] {
        [UInt8](try Data(contentsOf: URL(filePath: "\(Self.folder ?? "")/\(path)")))
    }

    @Test(.enabled(if: folder != nil, "runs with --long, if BUSBAR_JSONATA_CASES names the folder"))
    func allPassButTheStatedDifferences() throws {
        var count = 0
        for file in try FileManager.default.subpathsOfDirectory(atPath: "\(Self.folder ?? "")/groups").sorted()
        where file.hasSuffix(".json") {
            let bytes = try read("groups/\(file)")
            let heap = Heap(limits: .maximum)
            defer { heap.release() }
            for item in try InputScanner.value(of: try Text(copying: bytes, in: heap), in: heap).items(in: heap) {
                try check(try #require(item.members), of: file, in: heap)
                count += 1
            }
        }
        #expect(count > 1_000)
    }

    private func check(_ one: Members, of file: String, in cases: Heap) throws {
        func member(_ name: StaticString) throws -> Value { try one.value(for: Text(name), in: cases) }
        var source = try member("expr").text.map(Array.init) ?? []
        if let name = try member("expr-file").text {
            source = try read("groups/\(file.prefix { $0 != "/" })/\(name.string)")
        }
        if let bindings = try member("bindings").members {
            for index in 0..<(try bindings.count(in: cases)) {
                let value = try ValueWriter.json(of: try bindings.value(at: index, in: cases), style: .exact, in: cases)
                source =
                    Array("($\(bindings.key(at: index).string) := \(value.string); ".utf8) + source + Array(")".utf8)
            }
        }
        let heap = Heap(limits: ExpressionLimits(steps: 5_000_000, memoryBytes: 512 << 20))
        defer { heap.release() }
        var data = try member("data")
        if let name = try member("dataset").text {
            data = try InputScanner.value(
                of: try Text(copying: try read("datasets/\(name.string).json"), in: heap),
                in: heap
            )
        }
        var (outcome, isExpected) = ("a value", false)
        do {
            let program = try Program(source, firstPosition: 1)
            defer { withExtendedLifetime(program) {} }
            let value = try Evaluator.evaluate(
                program.root,
                on: data,
                now: Timestamp(milliseconds: 1 << 40),
                seed: 1,
                in: heap
            )
            let json = value.exists ? try ValueWriter.json(of: value, style: .exact, in: heap) : Text("")
            isExpected = try InputScanner.value(of: json, in: heap).equals(try member("result"), in: cases)
        } catch let error as ExpressionError {
            outcome = error.code
            if error.message == "There is no function $eval" { return }
        }
        let code = try member("code").text ?? member("error").members?.value(for: Text("code"), in: cases).text
        let wanted = Self.differences[file] ?? code?.string
        #expect(
            wanted.map { $0 == outcome } ?? isExpected,
            "\(file): \(String(decoding: source, as: UTF8.self)) gives \(outcome)"
        )
    }
}
