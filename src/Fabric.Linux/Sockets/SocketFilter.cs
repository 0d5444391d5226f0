using System.Runtime.InteropServices;
using Fabric.Linux.Interop;

namespace Fabric.Linux.Sockets;

/// <summary>One instruction of a classic BPF program (<c>struct sock_filter</c>, linux/filter.h).</summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct BpfInstruction(ushort Code, byte JumpIfTrue, byte JumpIfFalse, uint Operand);

/// <summary>Attaches a classic BPF program to a socket (socket(7)).</summary>
internal static class SocketFilter
{
    private const int SoAttachFilter = 26;

    /// <exception cref="SystemCallException">The kernel refuses the program.</exception>
    public static unsafe void Attach(SafeHandle socket, ReadOnlySpan<BpfInstruction> instructions, string operation)
    {
        fixed (BpfInstruction* first = instructions)
        {
            var program = new Program(checked((ushort)instructions.Length), (nint)first);
            if (Libc.SetSocketOption(socket, Libc.SolSocket, SoAttachFilter, &program, (uint)sizeof(Program)) < 0)
                throw SystemCallException.FromLastError(operation);
        }
    }

    /// <summary><c>struct sock_fprog</c>.</summary>
    private readonly record struct Program(ushort Length, nint Instructions);
}
