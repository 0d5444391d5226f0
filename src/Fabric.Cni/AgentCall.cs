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
        var request = new CniRequestFrame(call.Command, call.ContainerId, call.NetNs, call.IfName, call.Args, call.Path, netNs, stdin).Encode();
        if (request.IsEmpty)
            return call.Fail(CniErrorCode.InvalidEnvironment, "CNI_ARGS and CNI_PATH are together longer than 64 KiB");

        if (ResolveSocketPath(call, out var socketPath) is { } fault)
            return fault;
        // Input that is not a JSON object still goes to a running agent, which reports the error in detail. But it is not worth waiting for one to start.
        var isObject = TopLevelJson.IsObject(call.Stdin);
        var waitMs = isObject ? PluginInvocation.GetEnvMilliseconds("FABRIC_CNI_WAIT_MS"u8, DefaultWaitMs) : 0;
        using var agent = AgentConnection.Open(socketPath, new Deadline(waitMs), out var errno);
        if (agent is null && !isObject)
            return call.Fail(CniErrorCode.Undecodable,
                "the network configuration on stdin is not a JSON object: error at " + TopLevelJson.ErrorPosition(call.Stdin));
        if (agent is null)
            return FailWithoutAgent(call,
                "the fabric agent can't be reached at " + socketPath + ": " + Libc.Describe(errno) + "; try again later",
                "waited " + Number(waitMs) + " ms; is the fabric-node pod of this node running?");
        var deadlineMs = PluginInvocation.GetEnvMilliseconds("FABRIC_CNI_DEADLINE_MS"u8, DefaultDeadlineMs);
        var deadline = new Deadline(deadlineMs);
        var outcome = agent.Send(request.Span, netNsDescriptor, deadline);
        // An agent of another version may answer and close before it has read the whole request. Its answer still counts.
        if (outcome is AgentOutcome.Closed or AgentOutcome.Done)
            return ExchangeFrames(call, agent, deadline, deadlineMs);
        return FailExchange(call, agent, outcome, deadlineMs);
    }

    private static int ExchangeFrames(PluginInvocation call, AgentConnection agent, Deadline deadline, int deadlineMs)
    {
        while (true)
        {
            var outcome = agent.Receive(deadline);
            if (outcome != AgentOutcome.Done)
                return FailExchange(call, agent, outcome, deadlineMs);
            switch (agent.Header.Kind)
            {
                case CniFrameKind.Result when CniResultFrame.Decode(agent.Payload, out var result) == CniFrameFault.None:
                    var errno = Descriptors.WriteAll(1, result!.Stdout.Span);
                    return errno == 0 ? result.ExitCode : 1;
                case CniFrameKind.Exec when CniExecFrame.Decode(agent.Payload, out var exec) == CniFrameFault.None:
                    var execResult = DelegatedPlugin.Run(exec!, call.Path, deadline);
                    // Runtimes read a plugin's log from stderr, so pass on what the delegated plugin wrote.
                    if (execResult.Outcome is not (CniExecOutcome.NotFound or CniExecOutcome.NotStarted))
                        _ = Descriptors.WriteAll(2, execResult.Stderr.Span);
                    outcome = agent.Send(execResult.Encode().Span, -1, deadline);
                    if (outcome != AgentOutcome.Done)
                        return FailExchange(call, agent, outcome, deadlineMs);
                    break;
                default:
                    return FailExchange(call, agent, AgentOutcome.InvalidFrame, deadlineMs);
            }
        }
    }

    private static int FailExchange(PluginInvocation call, AgentConnection agent, AgentOutcome outcome, int deadlineMs) => outcome switch
    {
        AgentOutcome.VersionMismatch => call.Fail(
            CniErrorCode.ProtocolMismatch,
            "fabric-cni speaks protocol version " + Number(CniProtocol.Version) + " and the fabric agent version "
                + Number(agent.Header.Version) + ": install the binary that came with the running agent",
            "agent socket " + agent.Path),
        AgentOutcome.TimedOut => FailWithoutAgent(call,
            "the fabric agent at " + agent.Path + " did not answer in " + Number(deadlineMs) + " ms; try again later", ""),
        AgentOutcome.InvalidFrame => call.Fail(
            CniErrorCode.InputOutput, "the process that listens at " + agent.Path + " is not a working fabric agent",
            "its answer is not a frame of protocol version " + Number(CniProtocol.Version)),
        _ => FailWithoutAgent(call,
            "the fabric agent at " + agent.Path + " closed the connection before it answered; try again later",
            "it may be restarting"),
    };

    /// <summary>Fails a call that the agent did not handle. A DEL first releases its IPAM lease, which needs no agent.</summary>
    private static int FailWithoutAgent(PluginInvocation call, string message, string details)
    {
        var lease = IpamRelease.TryRelease(call);
        return call.FailTransient(message, details.Length > 0 && lease.Length > 0 ? details + "; " + lease : details + lease);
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
