using System.Runtime.InteropServices;
using System.Text;
using Fabric.Linux;
using Fabric.Linux.Route;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Lab;

/// <summary>Pins tiny BPF objects, as network plugins do (bpf(2), union bpf_attr in linux/bpf.h).</summary>
public static class LabBpf
{
    /// <summary>What a traffic control program returns: go on to the next program, or drop the packet.</summary>
    public const int Continue = -1, Drop = 2;

    private const int CreateMap = 0, LoadProgram = 5, Pin = 6, CreateLink = 28;
    private const int ArrayMap = 2, Classifier = 3, TcxIngress = 46;

    /// <summary>The reason to skip a test that attaches programs, or null.</summary>
    public static string? Missing =>
        Environment.OSVersion.Version >= new Version(6, 6) && Directory.Exists("/sys/fs/bpf") ? null : "tcx needs Linux 6.6 with BPF";

    public static void PinMap(string path)
    {
        using var map = Call(CreateMap, [ArrayMap, 4, 4, 1]);
        PinAt(map, path);
    }

    public static void PinProgram(string path, int verdict)
    {
        using var program = Load(verdict);
        PinAt(program, path);
    }

    /// <summary>Attaches a program to a device's ingress with tcx. It stays attached as long as the file exists.</summary>
    public static void PinLink(string path, LabNamespace at, string device, int verdict)
    {
        using var program = Load(verdict);
        using var network = NetworkNamespace.Open(at.NetnsPath);
        using var netlink = RouteNetlink.OpenIn(network);
        var index = netlink.FindLink(device)!.Index;
        using var link = network.Run(() => Call(CreateLink, [(int)program.DangerousGetHandle(), index, TcxIngress]));
        PinAt(link, path);
    }

    private static SafeFileHandle Load(int verdict)
    {
        // r0 = verdict; exit
        var code = Pinned(MemoryMarshal.AsBytes<int>([0xb7, verdict, 0x95, 0]));
        var licence = Pinned("GPL\0"u8);
        var program = Call(LoadProgram, [Classifier, 2, .. AddressOf(code), .. AddressOf(licence)]);
        GC.KeepAlive(code);
        GC.KeepAlive(licence);
        return program;
    }

    private static void PinAt(SafeFileHandle descriptor, string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        var name = Pinned(Encoding.UTF8.GetBytes(path + '\0'));
        Invoke(Pin, [.. AddressOf(name), (int)descriptor.DangerousGetHandle()]);
        GC.KeepAlive(name);
    }

    private static SafeFileHandle Call(int command, int[] attributes) => new(Invoke(command, attributes), ownsHandle: true);

    private static nint Invoke(int command, int[] attributes)
    {
        var number = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 280 : 321;
        return SystemCall(number, command, attributes, attributes.Length * sizeof(int)) is >= 0 and var result
            ? result : throw new LabException($"bpf command {command}", Marshal.GetLastPInvokeError(), Marshal.GetLastPInvokeErrorMessage());
    }

    private static byte[] Pinned(ReadOnlySpan<byte> content)
    {
        var bytes = GC.AllocateArray<byte>(content.Length, pinned: true);
        content.CopyTo(bytes);
        return bytes;
    }

    private static int[] AddressOf(byte[] pinned) =>
        MemoryMarshal.Cast<long, int>([(long)Marshal.UnsafeAddrOfPinnedArrayElement(pinned, 0)]).ToArray();

    [DllImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static extern nint SystemCall(nint number, nint command, int[] attributes, nint size);
}
