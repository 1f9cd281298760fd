import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport

struct DoctorCommand: ScopedCommand {
    static let scope: CommandScope = .group
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Check a deployment, and print each problem with its remedy.",
        discussion: scope.help(
            """
            It examines every member of the node's cell, and what the cell sees of other cells and edges. It changes nothing. \
            If it meets a handover or a restart, it waits for that to end. The exit status is 1 if there is an error, and otherwise 0.
            """
        )
    )

    @OptionGroup var node: AdminOptions

    @Flag(help: "Print the result as JSON.")
    var json: Bool = false

    @Flag(help: "Exit with status 1 for warnings too.")
    var strict: Bool = false

    @Option(
        help: ArgumentHelp("Examine an edge that this cell has enrolled instead, over its uplink.", valueName: "name")
    )
    var edge: String?

    func validate() throws {
        guard let edge, NodeIdentity(authority: "example.com", cell: edge, node: edge) == nil else { return }
        throw ValidationError("--edge takes the name of an edge, as `busbar edge list` shows it")
    }

    func run() async throws {
        let client: AdminClient = try node.client()
        try show(await settled(asking: { [client] }, { try examine(client) }))
    }

    func run(in group: LocalGroup) async throws {
        guard edge == nil else { return try await run(on: group.first) }
        CommandScope.announce("cells \(group.names.joined(separator: ", "))")
        var failed: [GroupAnswers<Diagnosis>.Fault] = []
        var whole: Diagnosis = try await settled(asking: { group.ask { try $0.client() }.found.map(\.value) }) {
            let answers: GroupAnswers<Diagnosis> = group.ask { try examine($0.client()) }
            failed = answers.failed
            return GroupDiagnosis.joined(answers.found, names: group.names)
        }
        whole.findings += failed.map {
            let remedy: String = "Check this machine's files of the cell, or run the command on another machine."
            return Finding(.error, "node", $0.cell, "\($0.error)", remedy: remedy)
        }
        let settings: GroupAnswers<GroupDiagnosis.Settings> = group.ask {
            GroupDiagnosis.Settings(cell: $0.name, entries: try $0.client().call(\.settings, "").settings)
        }
        for fault in settings.failed {
            StandardStreams.say("Not compared with the other cells: the settings of \(fault)")
        }
        let members: GroupAnswers<GroupDiagnosis.Members> = group.ask {
            GroupDiagnosis.Members(cell: $0.name, members: try $0.client().call(\.cell).members)
        }
        whole.findings += GroupDiagnosis.findings(of: group)
        whole.findings += GroupDiagnosis.drift(settings.found.map(\.value))
        whole.findings += GroupDiagnosis.gaps(members.found.map(\.value).filter { !$0.members.isEmpty })
        whole.findings.sort { $0.severity == .error && $1.severity != .error }
        try show(whole)
    }

    /// Repeats an examination while its findings may be those of a handover or a restart.
    private func settled(asking clients: () -> [AdminClient], _ examine: () throws -> Diagnosis) async throws
        -> Diagnosis
    {
        var watch: DiagnosisWatch = DiagnosisWatch()
        let start: ContinuousClock.Instant = .now
        while true {
            let diagnosis: Diagnosis = try examine()
            guard edge == nil, !diagnosis.findings.isEmpty else { return diagnosis }
            let leaders: DiagnosisWatch.Leaders = DiagnosisWatch.Leaders(try clients().compactMap(Self.leaderView))
            guard watch.isUnsettled(diagnosis.findings, leaders, after: .now - start) else { return diagnosis }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// Nil without a leader, for which a standby would hold the request.
    private static func leaderView(_ client: AdminClient) throws -> CellView? {
        var quick: AdminClient = client
        quick.patience = 2
        do {
            return try quick.ifAvailable(\.cell)?.active == nil ? nil : quick.ifAvailable(\.members)
        } catch is AdminClient.Denied {
            // The examination has reported that.
            return nil
        }
    }

    private func examine(_ client: AdminClient) throws -> Diagnosis {
        do {
            return try edge.map { try client.call(\.examineEdge, $0) } ?? client.call(\.doctor)
        } catch let failure as AdminClient.Failure where edge == nil {
            let remedy =
                client.isListening
                ? "Check the admin address."
                : "Start the node, or ask another member. `busbar config check FILE` and its log show why it does not start."
            return Diagnosis(findings: [
                Finding(.error, "node", client.address, failure.description, remedy: remedy)
            ])
        }
    }

    private func show(_ diagnosis: Diagnosis) throws {
        for line in json ? [JSONValue.object(diagnosis.json).text] : Self.lines(diagnosis) { print(line) }
        if diagnosis.findings.contains(where: { strict || $0.severity == .error }) { throw ExitCode(1) }
    }

    private static func lines(_ diagnosis: Diagnosis) -> [String] {
        var lines = diagnosis.findings.flatMap { finding -> [String] in
            let cell: String = finding.cell.flatMap { $0 == finding.subject ? nil : "\($0): " } ?? ""
            return [
                "\(finding.severity.rawValue): \(cell)\(finding.subject): \(finding.problem)", "  \(finding.remedy)",
            ]
        }
        for (title, names) in [("Examined", diagnosis.nodes), ("Checked from outside", diagnosis.remotes)]
        where !names.isEmpty {
            lines.append("\(title): \(names.joined(separator: ", "))")
        }
        if let time = diagnosis.rehearsal { lines.append("A rehearsal of the recovery last passed: \(time)") }
        let counts = [Finding.Severity.error, .warning].map { severity -> String in
            let count = diagnosis.findings.count { $0.severity == severity }
            return "\(count) \(severity.rawValue)\(count == 1 ? "" : "s")"
        }
        return lines + [diagnosis.findings.isEmpty ? "No problems found." : counts.joined(separator: ", ") + "."]
    }
}
