namespace Fabric.DomainNames.Agent;

/// <summary>Collects the parts of a stream, which may arrive in any order, more than once, and overlapping.</summary>
/// <param name="next">The position of the first byte. Positions wrap around, as TCP's sequence numbers do.</param>
internal sealed class Reassembly(uint next)
{
    /// <summary>Twice the largest DNS message.</summary>
    private const int MaxBytes = 1 << 17;

    private const int MaxParts = 256;

    private readonly List<(uint Position, ReadOnlyMemory<byte> Bytes)> _outOfOrder = [];
    private byte[] _buffer = [];
    private int _length;

    /// <summary>The position of the first byte that is missing.</summary>
    public uint Next => next;

    /// <summary>The bytes before <see cref="Next"/> that are not consumed.</summary>
    public ReadOnlyMemory<byte> Contiguous => _buffer.AsMemory(0, _length);

    /// <summary>Whether bytes beyond <see cref="Next"/> have arrived.</summary>
    public bool HasGap => _outOfOrder.Count > 0;

    /// <summary>The size of the buffers.</summary>
    public int Bytes => _buffer.Length + _outOfOrder.Sum(part => part.Bytes.Length);

    /// <returns>False if the part exceeds the buffer's limits.</returns>
    public bool Add(uint position, ReadOnlyMemory<byte> bytes)
    {
        if (bytes.IsEmpty)
            return true;
        if (_outOfOrder.Count == MaxParts || _length + _outOfOrder.Sum(part => part.Bytes.Length) + bytes.Length > MaxBytes)
            return false;

        _outOfOrder.Add((position, bytes));
        while (_outOfOrder.FindIndex(part => (int)(part.Position - next) <= 0) is >= 0 and var at)
        {
            var (duplicateBytes, part) = (next - _outOfOrder[at].Position, _outOfOrder[at].Bytes);
            _outOfOrder.RemoveAt(at);
            if (duplicateBytes < part.Length)
                Append(part.Span[(int)duplicateBytes..]);
        }

        return true;
    }

    public void Consume(int count)
    {
        _buffer = _buffer[count.._length];
        _length -= count;
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (_length + bytes.Length > _buffer.Length)
            Array.Resize(ref _buffer, Math.Max(_length + bytes.Length, 2 * _length));
        bytes.CopyTo(_buffer.AsSpan(_length));
        (_length, next) = (_length + bytes.Length, next + (uint)bytes.Length);
    }
}
