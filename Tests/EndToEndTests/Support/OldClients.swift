import Foundation

/// The aws command of Debian 12, unpacked into `.build-tools/debian-aws`.
enum OldCommand {
    /// The words that run it.
    static let found: [String]? = {
        let folder = Tools.root.appendingPathComponent(".build-tools/debian-aws/usr").path
        let words = ["PYTHONPATH=\(folder)/lib/python3/dist-packages", "/usr/bin/python3", "\(folder)/bin/aws"]
        let check = try? ChildProcess(URL(fileURLWithPath: "/usr/bin/env"), words + ["--version"])
        return (try? check?.wait(within: 30))?.status == 0 ? ["/usr/bin/env"] + words : nil
    }()
}

/// A boto3 that speaks the query protocol to queues: the system's, or an unpacked one in the folder `BUSBAR_OLD_BOTO3`.
struct OldClient {
    let python = URL(fileURLWithPath: "/usr/bin/python3")
    let environment: [String: String]

    static let found: OldClient? = {
        let folder = ProcessInfo.processInfo.environment["BUSBAR_OLD_BOTO3"] ?? ""
        let client = OldClient(environment: ["PYTHONPATH": folder])
        let question = """
            import boto3, botocore.loaders
            model = botocore.loaders.Loader().load_service_model("sqs", "service-2")
            assert model["metadata"]["protocol"] == "query"
            """
        let check = try? ChildProcess(client.python, ["-c", question], environment: client.environment)
        return (try? check?.wait(within: 30))?.status == 0 ? client : nil
    }()
}
