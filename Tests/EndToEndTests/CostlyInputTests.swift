import EventModel
import Foundation
import TestSupport
import Testing

/// Inputs that are generated from the declarations of the operations.
@Suite(.serialized) struct CostlyInputTests {
    /// `BUSBAR_INPUT_MINUTES` turns the slice into a long run.
    @Test func generatedInputsStayWithinTheBudgets() async throws {
        let shapes = try DeclaredShapes().write()
        defer { try? FileManager.default.removeItem(at: shapes) }
        let minutes = TestScale.count(0, long: 3, variable: "BUSBAR_INPUT_MINUTES")
        let arguments = [shapes.path, "--minutes", "\(minutes)"]
        let result = try await runWithOwnNodes("costly_inputs.py", arguments, within: Double(minutes * 60 + 900))
        print(result.output)
        expectSuccess(result)
    }

    @Test func aNewServiceIsCoveredWithoutAnEdit() async throws {
        let shapes = try DeclaredShapes(hasExampleService: true).write()
        defer { try? FileManager.default.removeItem(at: shapes) }
        let result = try await runWithOwnNodes("input_generator.py", [shapes.path, "notes"])
        expectSuccess(result)
        let node = try DeclaredShapes(hasExampleService: true)
        var (succeeded, accepted, refused): (Set<String>, Set<Int>, Set<Int>) = ([], [], [])
        for line in result.output.split(separator: "\n") {
            let call = try #require(JSONValue(parsing: String(line)).object)
            let (name, input) = (try #require(call["name"]?.string), try #require(call["fields"]?.object))
            let length = input["Text"]?.string?.count ?? 0
            if node.call("notes", name, input) {
                succeeded.insert(name)
                accepted.insert(length)
            } else {
                refused.insert(length)
            }
        }
        #expect(succeeded == ["PutNote", "GetNote", "DeleteNote", "ListNotes"])
        #expect(accepted.max() == 4_096 && refused.contains { $0 > 4_096 })
    }
}
