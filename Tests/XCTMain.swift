import Testing

/// The entry point of the test program. Without a file of this name, SwiftPM searches for XCTest cases in an index of all modules,
/// which the builds of `deploy` do not write.
@main struct TestMain {
    static func main() async {
        // `swift test` starts the program once for each testing library, and there are no XCTest cases.
        if CommandLine.arguments.contains("swift-testing") {
            await Testing.__swiftPMEntryPoint() as Never
        } else if CommandLine.arguments.contains("--dump-tests-json") {
            print(#"{"name": "All tests", "tests": []}"#)
        }
    }
}
