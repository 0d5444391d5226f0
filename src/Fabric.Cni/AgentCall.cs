using System.Globalization;
using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>One call to the agent: request, any number of delegated plugin runs, result.</summary>
internal static unsafe class AgentCall
{
    private const int DefaultWaitMs = 5_000;
    private const int DefaultDeadlineMs = 120_000;

    public static int Run(PluginInvocation call)
    {
        var netNs = CniNetNs.NotGiven;
        var netNsDescriptor = -1;
        if (call.NetNs.Length > 0 && call.Command is "ADD" or "CHECK" or "DEL")
        {
            netNsDescriptor = Open(call.NetNs);
            netNs = netNsDescriptor >= 0 ? CniNetNs.Attached : CniNetNs.Unopenable;
            // DEL continues without the namespace: it is often gone already, with everything in it.
            if (netNsDescriptor < 0 && call.Command != "DEL")
                return call.Fail(CniErrorCode.InvalidEnvironment,
                    "CNI_NETNS '" + call.NetNs + "' can't be opened: " + Libc.Describe(Libc.Errno));
        }
        var stdin = call.Stdin;
        stdin = HostFiles.EmbedInConfig(stdin);
        var frame = new CniRequestFrame(call.Command, call.ContainerId, call.NetNs, call.IfName, call.Args, call.Path, netNs, stdin);
        var request = frame.Encode();
        if (request.IsEmpty)
            return call.Fail(CniErrorCode.InvalidEnvironment, "CNI_ARGS and CNI_PATH are together longer than 64 KiB");

        if (ResolveSocketPath(call, out var socketPath) is { } fault)
            return fault;
        // Input that is not a JSON object still goes to a running agent, which reports the error in detail. But it is not worth waiting for one to start.
        var isObject = TopLevelJson.IsObject(call.Stdin);
        var del = isObject && call.Command == "DEL" ? new DelWithoutAgent(call, new DeferredDelFile(socketPath, frame), netNsDescriptor) : null;
        // A runtime sends several DELs for a pod, and only the first waits for a restarting agent.
        var waitMs = isObject && del is not { IsRepeated: true } ? PluginInvocation.GetEnvMilliseconds("FABRIC_CNI_WAIT_MS"u8, DefaultWaitMs) : 0;
        using var agent = AgentConnection.Open(socketPath, new Deadline(waitMs), out var errno);
        if (agent is null && !isObject)
            return call.Fail(CniErrorCode.Undecodable,
                "the network configuration on stdin is not a JSON object: error at " + TopLevelJson.ErrorPosition(call.Stdin));
        if (agent is null)
            return FinishWithoutAgent(call, del,
                "the fabric agent can't be reached at " + socketPath + ": " + Libc.Describe(errno) + "; try again later",
                "waited " + Number(waitMs) + " ms; is the fabric-node pod of this node running?");
        var deadlineMs = PluginInvocation.GetEnvMilliseconds("FABRIC_CNI_DEADLINE_MS"u8, DefaultDeadlineMs);
        var deadline = new Deadline(deadlineMs);
        var outcome = agent.Send(request.Span, netNsDescriptor, deadline);
        // An agent of another version may answer and close before it has read the whole request. Its answer still counts.
        if (outcome is AgentOutcome.Closed or AgentOutcome.Done)
        {
            outcome = ExchangeFrames(call, agent, deadline, out var exitCode);
            if (outcome == AgentOutcome.Done)
                return exitCode;
        }
        return FinishBrokenExchange(call, del, agent, outcome, deadlineMs);
    }

    private static AgentOutcome ExchangeFrames(PluginInvocation call, AgentConnection agent, Deadline deadline, out int exitCode)
    {
        exitCode = 1;
        while (true)
        {
            var outcome = agent.Receive(deadline);
            if (outcome != AgentOutcome.Done)
                return outcome;
            switch (agent.Header.Kind)
            {
                case CniFrameKind.Result when CniResultFrame.Decode(agent.Payload, out var result) == CniFrameFault.None:
                    exitCode = Descriptors.WriteAll(1, result!.Stdout.Span) == 0 ? result.ExitCode : 1;
                    return AgentOutcome.Done;
                case CniFrameKind.Exec when CniExecFrame.Decode(agent.Payload, out var exec) == CniFrameFault.None:
                    var execResult = DelegatedPlugin.Run(exec!, call.Path, deadline);
                    // Runtimes read a plugin's log from stderr, so pass on what the delegated plugin wrote.
                    if (execResult.Outcome is not (CniExecOutcome.NotFound or CniExecOutcome.NotStarted))
                        _ = Descriptors.WriteAll(2, execResult.Stderr.Span);
                    outcome = agent.Send(execResult.Encode().Span, -1, deadline);
                    if (outcome != AgentOutcome.Done)
                        return outcome;
                    break;
                default:
                    return AgentOutcome.InvalidFrame;
            }
        }
    }

    private static int FinishBrokenExchange(
        PluginInvocation call, DelWithoutAgent? del, AgentConnection agent, AgentOutcome outcome, int deadlineMs) => outcome switch
    {
        AgentOutcome.VersionMismatch => call.Fail(
            CniErrorCode.ProtocolMismatch,
            "fabric-cni speaks protocol version " + Number(CniProtocol.Version) + " and the fabric agent version "
                + Number(agent.Header.Version) + ": install the binary that came with the running agent",
            "agent socket " + agent.Path),
        // This agent may still carry out the DEL. After a success the runtime could send an ADD, which that DEL would undo.
        AgentOutcome.TimedOut => FinishWithoutAgent(call, null,
            "the fabric agent at " + agent.Path + " did not answer in " + Number(deadlineMs) + " ms; try again later", ""),
        AgentOutcome.InvalidFrame => call.Fail(
            CniErrorCode.InputOutput, "the process that listens at " + agent.Path + " is not a working fabric agent",
            "its answer is not a frame of protocol version " + Number(CniProtocol.Version)),
        _ => FinishWithoutAgent(call, del,
            "the fabric agent at " + agent.Path + " closed the connection before it answered; try again later",
            "it may be restarting"),
    };

    /// <summary>Fails a call that the agent did not handle, unless <paramref name="del"/> completes it. A failing DEL still releases its IPAM lease.</summary>
    private static int FinishWithoutAgent(PluginInvocation call, DelWithoutAgent? del, string message, string details)
    {
        string? outcome;
        if (del is null)
            _ = IpamRelease.TryRelease(call, out outcome);
        else if ((outcome = del.Run()) is null)
            return 0;
        return call.FailTransient(message, details.Length > 0 && outcome.Length > 0 ? details + "; " + outcome : details + outcome);
    }

    /// <summary>Finds the agent's socket. Returns an exit code if the configured path is unusable.</summary>
    private static int? ResolveSocketPath(PluginInvocation call, out string path)
    {
        var source = "agentSocket";
        path = TopLevelJson.String(call.Stdin, source) ?? "";
        if (path.Length == 0)
        {
            source = CniProtocol.SocketVariable;
            path = PluginInvocation.GetEnv("FABRIC_CNI_SOCKET"u8);
        }
        if (path.Length == 0)
            path = CniProtocol.DefaultSocketPath;
        if (path[0] == '/' && !path.Contains('\0') && Encoding.UTF8.GetByteCount(path) <= AgentConnection.MaxPathBytes)
            return null;
        return call.Fail(
            source == "agentSocket" ? CniErrorCode.InvalidConfiguration : CniErrorCode.InvalidEnvironment,
            source + " '" + path + "' must be an absolute path of at most 107 bytes");
    }

    private static int Open(string path)
    {
        fixed (byte* start = Encoding.UTF8.GetBytes(path + '\0'))
        {
            int descriptor;
            do
                descriptor = Libc.Open(start, Libc.ReadOnly | Libc.CloseOnExec | Libc.NonBlocking);
            while (descriptor < 0 && Libc.Errno == Libc.EINTR);
            return descriptor;
        }
    }

    private static string Number(int value) => value.ToString(CultureInfo.InvariantCulture);
}
