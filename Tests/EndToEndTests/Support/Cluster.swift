import Foundation

/// Prints the figures that a script has measured.
func reportFigures(_ result: ChildProcess.Result) {
    for line in result.output.split(separator: "\n") where line.hasPrefix("figures ") { print(line) }
}

/// Runs a script that starts nodes itself, with certificates for them.
func runWithCluster(
    _ script: String,
    _ nodes: [String],
    with arguments: [String] = [],
    within seconds: TimeInterval = 120
) async throws -> ChildProcess.Result {
    try await onThread {
        let place = FileManager.default.temporaryDirectory
            .appendingPathComponent("busbar-cluster-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: place) }
        let certificates = place.appendingPathComponent("certs")
        try FileManager.default.createDirectory(at: place, withIntermediateDirectories: true)
        let make = Tools.root.appendingPathComponent("certs/make-cluster-certs")
        let made = try ChildProcess(make, [certificates.path] + nodes).wait(within: 60)
        guard made.status == 0 else { throw ChildProcess.TimedOut(description: made.transcript) }
        let child = try ChildProcess(
            try Tools.python(),
            ["-u", Tools.scripts.appendingPathComponent(script).path] + arguments,
            environment: [
                "BUSBAR_BINARY": try Tools.busbar().path, "BUSBAR_CERTS": certificates.path,
                "BUSBAR_WORK": place.path, "AWS_EC2_METADATA_DISABLED": "true",
                "PYTHONDONTWRITEBYTECODE": "1",
            ]
        )
        try child.closeInput()
        return try child.wait(within: seconds)
    }
}
