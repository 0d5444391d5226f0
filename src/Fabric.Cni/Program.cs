using System.Text;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>
/// The CNI binary, which forwards a runtime's call to the node's agent and prints the result. It leaves all possible decisions to the agent, and must
/// finish in about two milliseconds.
/// </summary>
internal static class Program
{
    private static int Main()
    {
        // Ignore SIGPIPE: if a peer closes early, the write fails and the error can be reported.
        _ = Libc.Signal(Libc.SigPipe, 1);
        var call = PluginInvocation.FromEnvironment();
        if (call.Command.Length == 0 && Libc.IsTerminal(0) == 1)
            return PrintUsage();

        // The request's other fields and headers must fit beside the configuration.
        const int stdinLimit = CniProtocol.MaxPayloadLength - 64 * 1024;
        var stdin = Descriptors.ReadAll(0, stdinLimit, out var errno);
        if (stdin is null && errno != 0)
            return call.Fail(CniErrorCode.InputOutput, "the network configuration can't be read from stdin: " + Libc.Describe(errno));
        if (stdin is null)
            return call.Fail(CniErrorCode.InvalidConfiguration, "the network configuration on stdin is longer than 960 KiB");
        call.Stdin = stdin;
        call.CniVersion = TopLevelJson.String(stdin, "cniVersion");

        if (call.Command == "VERSION")
            return PrintVersion(call);
        if (CniEnvironment.Validate(call.Command, call.ContainerId, call.NetNs, call.IfName, call.Path) is { } fault)
            return call.Fail(CniErrorCode.InvalidEnvironment, "invalid environment: " + fault);
        return TopLevelJson.String(stdin, "type") == "loopback" ? LoopbackPlugin.Run(call) : AgentCall.Run(call);
    }

    /// <summary>Handles VERSION locally, so that a runtime can probe the binary while no agent is running.</summary>
    private static int PrintVersion(PluginInvocation call)
    {
        if (call.Stdin.Length > 0 && !TopLevelJson.IsObject(call.Stdin))
            return call.Fail(CniErrorCode.Undecodable, "VERSION: stdin is not a JSON object: error at " + TopLevelJson.ErrorPosition(call.Stdin));
        var supported = CniProtocol.SupportedVersions;
        var json = new StringBuilder(128)
            .Append("{\"cniVersion\":\"")
            .Append(CniProtocol.IsSupported(call.CniVersion) ? call.CniVersion : supported[^1])
            .Append("\",\"supportedVersions\":[");
        for (var i = 0; i < supported.Length; i++)
            json.Append(i == 0 ? "\"" : ",\"").Append(supported[i]).Append('"');
        return Descriptors.WriteAll(1, Encoding.UTF8.GetBytes(json.Append("]}\n").ToString())) == 0 ? 0 : 1;
    }

    private static int PrintUsage()
    {
        var text = new StringBuilder(512)
            .Append("CNI fabric plugin v").Append(BuildVersion.Text)
            .Append("\nCNI protocol versions supported:");
        var supported = CniProtocol.SupportedVersions;
        for (var i = 0; i < supported.Length; i++)
            text.Append(i == 0 ? " " : ", ").Append(supported[i]);
        text.Append("\n\nContainer runtimes run this program with CNI_COMMAND set and a network configuration on stdin.\n")
            .Append("It hands the call to the fabric agent of this node at ").Append(CniProtocol.DefaultSocketPath)
            .Append(",\nor where \"agentSocket\" in the configuration or ").Append(CniProtocol.SocketVariable)
            .Append(" in the environment says.\n");
        _ = Descriptors.WriteAll(2, Encoding.UTF8.GetBytes(text.ToString()));
        return 0;
    }
}
