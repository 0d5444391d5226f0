using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tests.OpenFlow;

public sealed class Bits128Tests
{
    [Fact]
    public void It_counts_as_the_number_that_it_stands_for()
    {
        var random = new Random(7);
        for (var i = 0; i < 2_000; i++)
        {
            var (left, right) = (Number(random), Number(random));
            Bits128 one = left, other = right;
            var places = random.Next(129);
            Assert.Equal(left | right, (one | other).ToNumber());
            Assert.Equal(left & right, (one & other).ToNumber());
            Assert.Equal(left ^ right, (one ^ other).ToNumber());
            Assert.Equal(~left, (~one).ToNumber());
            // UInt128 takes its places modulo 128.
            Assert.Equal(places == 128 ? 0 : left << places, (one << places).ToNumber());
            Assert.Equal(places == 128 ? 0 : left >> places, (one >> places).ToNumber());
            Assert.Equal(places == 128 ? UInt128.MaxValue : (UInt128.One << places) - 1, Bits128.Ones(places).ToNumber());
            Assert.Equal((int)UInt128.PopCount(left), one.PopCount);
            Assert.Equal($"{left:x}", one.ToString());
        }
    }

    // Of any length, so that numbers of up to 64 bits come too.
    private static UInt128 Number(Random random) =>
        new UInt128((ulong)random.NextInt64(long.MinValue, long.MaxValue), (ulong)random.NextInt64(long.MinValue, long.MaxValue)) >> random.Next(128);
}
