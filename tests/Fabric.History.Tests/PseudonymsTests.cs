using Fabric.Messages;

namespace Fabric.History.Tests;

public sealed class PseudonymsTests
{
    private static IEnumerable<Pseudonyms> Keys => Enumerable.Range(0, 32).Select(key => new Pseudonyms([(byte)key]));

    [Theory]
    [InlineData("203.0.113.77")]
    [InlineData("2001:db8:77:1:a8bb:ccff:fe12:3456")]
    public void No_byte_of_a_public_address_stays(string text)
    {
        var address = IpAddress.Parse(text);

        var changedBits = Keys.Aggregate(UInt128.Zero, (bits, pseudonyms) => bits | pseudonyms.MapAddress(address).Bits ^ address.Bits);

        Assert.All(Enumerable.Range(0, address.Width / 8), i => Assert.NotEqual(0, (byte)(changedBits >> 8 * i)));
    }

    [Theory]
    [InlineData("10.0.0.0/8", "10.1.2.3", "11.1.2.3")]
    [InlineData("192.168.0.0/16", "192.168.7.9", "192.169.7.9")]
    [InlineData("224.0.0.0/3", "224.0.0.18", "203.0.113.77")]
    [InlineData("fd00::/8", "fd12:3456::77", "2001:db8::77")]
    public void A_pseudonym_is_in_a_well_known_range_only_if_its_address_is(string range, string inside, string outside) => Assert.All(Keys, pseudonyms =>
    {
        Assert.True(Cidr.Parse(range).Contains(pseudonyms.MapAddress(IpAddress.Parse(inside))));
        Assert.False(Cidr.Parse(range).Contains(pseudonyms.MapAddress(IpAddress.Parse(outside))));
    });

    [Theory]
    [InlineData("10.244.1.0/24")]
    [InlineData("10.244.1.192/26")]
    [InlineData("10.244.6.0/23")]
    [InlineData("fd00:10:244:1::/64")]
    [InlineData("fd00:10:244::300/120")]
    public void A_block_keeps_its_gateways_and_its_addresses_stay_distinct(string text) => Assert.All(Keys, pseudonyms =>
    {
        var block = Cidr.Parse(text);
        pseudonyms.LearnBlockSize(block);

        var mapped = new Cidr(pseudonyms.MapAddress(block.Network), block.PrefixLength);
        var addresses = Enumerable.Range(0, 64).Select(offset => pseudonyms.MapAddress(block.At((uint)offset))).ToList();

        Assert.Equal([mapped.Network, mapped.At(1), mapped.At(2)], addresses[..3]);
        Assert.Distinct(addresses);
        Assert.All(addresses, address => Assert.True(mapped.Contains(address)));
    });

    [Theory]
    [InlineData("192.0.2.200-192.0.3.50")]
    [InlineData("2001:db8::a10-2001:db8::a77")]
    public void A_range_becomes_the_ranges_of_its_pseudonyms(string text) => Assert.All(Keys, pseudonyms =>
    {
        var range = AddressRange.Parse(text);

        var mapped = pseudonyms.MapRange(range).SelectMany(AddressesOf);

        Assert.Equal(AddressesOf(range).Select(pseudonyms.MapAddress).Order(), mapped);
    });

    private static IEnumerable<IpAddress> AddressesOf(AddressRange range) =>
        Enumerable.Range(0, (int)range.Size).Select(offset => range.First.Plus((uint)offset));
}
