using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>Stands in for the reference plugin <c>loopback</c>, which containerd calls for every pod, and which some distributions lack.</summary>
/// <remarks>It needs no agent. Debian's build of the reference plugin can't be shipped instead, because it needs a recent glibc on the host.</remarks>
internal static unsafe class LoopbackPlugin
{
    public static int Run(PluginInvocation call)
    {
        if (!CniProtocol.IsSupported(call.CniVersion))
            return call.Fail(CniErrorCode.IncompatibleVersion, "cniVersion '" + call.CniVersion + "' is not supported");
        // The device is deleted with its namespace, so there is nothing to clean up.
        if (call.Command is not ("ADD" or "CHECK"))
            return 0;
        int network;
        fixed (byte* path = Encoding.UTF8.GetBytes(call.NetNs + '\0'))
            network = Libc.Open(path, Libc.ReadOnly | Libc.CloseOnExec | Libc.NonBlocking);
        if (network < 0 || Libc.SetNamespace(network, Libc.NetworkNamespace) < 0)
            return call.Fail(CniErrorCode.InvalidEnvironment, "CNI_NETNS '" + call.NetNs + "' can't be entered: " + Libc.Describe(Libc.Errno));

        var request = new Libc.InterfaceRequest { Name = 'l' | 'o' << 8 };
        var socket = Libc.Socket(Libc.Unix, Libc.Stream | Libc.CloseOnExec, 0);
        if (socket < 0 || Libc.Ioctl(socket, Libc.GetInterfaceFlags, &request) < 0)
            return call.Fail(CniErrorCode.InputOutput, "the pod's device lo can't be read: " + Libc.Describe(Libc.Errno));
        if (call.Command == "CHECK")
            return (request.Flags & Libc.InterfaceUp) != 0 ? 0 : call.Fail(CniErrorCode.InputOutput, "the pod's device lo is down");
        request.Flags |= Libc.InterfaceUp;
        if (Libc.Ioctl(socket, Libc.SetInterfaceFlags, &request) < 0)
            return call.Fail(CniErrorCode.InputOutput, "the pod's device lo can't be set up: " + Libc.Describe(Libc.Errno));
        var previous = TopLevelJson.Object(call.Stdin, "prevResult");
        return Descriptors.WriteAll(1, previous.IsEmpty ? Encoding.UTF8.GetBytes("{\"cniVersion\":\"" + call.CniVersion + "\"}\n") : previous) == 0 ? 0 : 1;
    }
}
