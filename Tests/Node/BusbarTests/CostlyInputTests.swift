import EventModel
import Foundation
import TestSupport
import Testing

/// Inputs that are generated from the declarations of the operations.
@Suite struct CostlyInputTests {
    /// `costly_inputs.py` reads this file, so that it can test any program.
    @Test func theShapesOfTheEndToEndTestAreCurrent() throws {
        let file = ProjectRoot.url.appendingPathComponent("Tests/EndToEnd/limits/declared_shapes.json")
        let shapes = try DeclaredShapes().text()
        if ProcessInfo.processInfo.environment["BUSBAR_WRITE_DOCS"] == "1" {
            return try shapes.write(to: file, atomically: true, encoding: .utf8)
        }
        let isCurrent = try String(contentsOf: file, encoding: .utf8) == shapes
        #expect(isCurrent, "run BUSBAR_WRITE_DOCS=1 deploy/test Busbar --filter theShapesOfTheEndToEndTest")
    }

    @Test func aNewServiceIsCoveredWithoutAnEdit() throws {
        let folder = try TemporaryFolders.make("busbar-shapes").path
        let shapes = folder + "/shapes.json"
        try DeclaredShapes(hasExampleService: true).text().write(toFile: shapes, atomically: true, encoding: .utf8)
        let result = try Subprocess.run(PythonLibrary.command("input_generator.py", in: folder) + [shapes, "notes"])
        try #require(result.status == 0, "\(result.output)")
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
